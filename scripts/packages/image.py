"""Writes the container image as an archive, with no daemon and no root. scripts/package calls this.

The archive is an OCI image layout. Like the output of `docker save`, it also has a `manifest.json`, by which older
versions of Docker find the same blobs.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import tarfile
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

# No public registry has this name, so an image that was not loaded is never fetched from a stranger.
NAME = "localhost/folkmoot"
# A number, because Kubernetes cannot tell that a name is not root's. It lies above the ids of a host's people.
USER = 65532
VOLUME = "/var/lib/folkmoot"
NANOSECONDS = 10**9
MEDIA = "application/vnd.oci.image"
EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))

CONFIG = {
    "User": f"{USER}:{USER}",
    "Entrypoint": ["/usr/bin/tini", "-s", "--", "folkmoot"],
    "Env": [
        "PATH=/usr/local/bin:/usr/bin",
        "FOLKMOOT_HEADLESS=1",
        "FOLKMOOT_BIND=0.0.0.0",
        "FOLKMOOT_PORT=8000",
        # The member makes this folder private itself, whatever the owner and mode of the volume.
        f"FOLKMOOT_DATA_DIR={VOLUME}/data",
        # Every runtime makes /dev/shm writable for every user, even under a read-only root.
        "FOLKMOOT_CONTROL=/dev/shm/folkmoot.sock",
    ],
    "WorkingDir": VOLUME,
    "Volumes": {VOLUME: {}},
    "ExposedPorts": {"8000/tcp": {}},
    "StopSignal": "SIGTERM",
    # Code 3 is the answer of a member that waits for its group. That is healthy: a restart would not help it, and Swarm
    # would hide it from the peers for which it waits. Docker reserves all codes but 0 and 1.
    "Healthcheck": {
        "Test": ["CMD-SHELL", "folkmoot status || test $? = 3"],
        "Interval": 10 * NANOSECONDS,
        "Timeout": 10 * NANOSECONDS,
        "StartPeriod": 30 * NANOSECONDS,
        "Retries": 3,
    },
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--architecture", required=True, choices=["amd64", "arm64"])
    parser.add_argument("--version", required=True)
    parser.add_argument("--system", required=True, type=Path, help="what scripts/packages/base has made")
    parser.add_argument("--prefix", required=True, type=Path, help="what all packages install, to go under /usr")
    parser.add_argument("output", type=Path)
    options = parser.parse_args()
    layers = [system_layer(options.system), program_layer(options.prefix)]
    with tarfile.open(options.output, "w") as archive:
        for name, content in sorted(layout(layers, options.architecture, options.version).items()):
            add(archive, name, content)


def system_layer(system: Path) -> bytes:
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for path in sorted(system.iterdir()):
            archive.add(path, path.name, filter=owned_by_root)
        add(archive, "tmp", mode=0o1777)
    return layer.getvalue()


def program_layer(prefix: Path) -> bytes:
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        licences = sorted(prefix.glob("share/doc/folkmoot/LICENSE-*"))
        for path in [prefix / "bin/folkmoot", prefix / "share/doc/folkmoot/THIRD-PARTY", *licences]:
            archive.add(path, f"usr/{path.relative_to(prefix)}", filter=owned_by_root)
        add(archive, "etc/passwd", f"root:x:0:0::/:/bin/sh\nfolkmoot:x:{USER}:{USER}::{VOLUME}:/bin/sh\n".encode())
        add(archive, "etc/group", f"root:x:0:\nfolkmoot:x:{USER}:\n".encode())
        # A new volume takes the owner and mode of the folder on which it is mounted. The second is for a secret.
        add(archive, VOLUME.lstrip("/"), mode=0o700, owner=USER)
        add(archive, "etc/folkmoot", mode=0o755, owner=USER)
    return layer.getvalue()


def layout(layers: list[bytes], architecture: str, version: str) -> dict[str, bytes]:
    """Returns the files of the archive."""
    files = {"oci-layout": encode({"imageLayoutVersion": "1.0.0"})}

    def store(kind: str, content: bytes) -> dict[str, Any]:
        descriptor = {"mediaType": f"{MEDIA}.{kind}", "digest": digest(content), "size": len(content)}
        files[path_of(descriptor)] = content
        return descriptor

    platform = {"architecture": architecture, "os": "linux"}
    config = store("config.v1+json", encode(platform | describe(layers, version)))
    packed = [store("layer.v1.tar+gzip", gzip.compress(layer, 6, mtime=0)) for layer in layers]
    contents = {"schemaVersion": 2, "mediaType": f"{MEDIA}.manifest.v1+json", "config": config, "layers": packed}
    manifest = store("manifest.v1+json", encode(contents)) | {"platform": platform}
    # Podman drops the health check of an OCI manifest. Given two tags, it loads `manifest.json` instead, and keeps it.
    tags = {tag: f"{NAME}:{tag}" for tag in (version, "latest")}
    manifests = [
        manifest | {"annotations": {"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": name}}
        for tag, name in tags.items()
    ]
    files["index.json"] = encode({"schemaVersion": 2, "mediaType": f"{MEDIA}.index.v1+json", "manifests": manifests})
    files["manifest.json"] = encode(
        [{"Config": path_of(config), "RepoTags": list(tags.values()), "Layers": [path_of(layer) for layer in packed]}]
    )
    return files


def describe(layers: list[bytes], version: str) -> dict[str, Any]:
    created = datetime.fromtimestamp(EPOCH, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    labels = {"title": "Folkmoot", "description": "Group chat and leader election with no server", "version": version}
    return {
        "created": created,
        "config": CONFIG | {"Labels": {f"org.opencontainers.image.{key}": value for key, value in labels.items()}},
        "rootfs": {"type": "layers", "diff_ids": [digest(layer) for layer in layers]},
        "history": [{"created": created, "created_by": "scripts/package"} for _ in layers],
    }


def add(archive: tarfile.TarFile, name: str, content: bytes | None = None, mode: int = 0o644, owner: int = 0) -> None:
    """Adds a file, or without content a folder."""
    entry = tarfile.TarInfo(name)
    entry.type = tarfile.DIRTYPE if content is None else tarfile.REGTYPE
    entry.size, entry.mode, entry.uid, entry.gid, entry.mtime = len(content or b""), mode, owner, owner, EPOCH
    archive.addfile(entry, io.BytesIO(content or b""))


def owned_by_root(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", EPOCH
    return entry


def path_of(descriptor: dict[str, Any]) -> str:
    return f"blobs/{descriptor['digest'].replace(':', '/')}"


def digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def encode(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


if __name__ == "__main__":
    main()
