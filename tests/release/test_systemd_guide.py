"""The on-call guide, word for word, on hosts with real systemd.

For a backup and its restore, the guide links to other guides, so those commands come from there.
"""

import re
import shutil

from hosts import RELEASED, ROOT, SERVERS, HostsCase, eventually, package, released_package

GUIDE = "docs/guide/on-call.md"
# This section needs neither hosts nor systemd. `tests/web/trial.rs` types it.
TRIAL = "Try it on one machine"
UNIT = "folkmoot@oncall"
FIRST, SECOND = "db1 is out of disk", "alpha is down, I am on it"
UNSAVED = "this came after the backup"


def read_guide(path):
    """Returns the blocks of each section, as the names of their hosts and their script."""
    sections = {}
    for section in path.read_text().split("\n## ")[1:]:
        title = section.partition("\n")[0]
        if title == TRIAL:
            continue
        blocks = re.findall(r"```sh\n# on (.*?)\n(.*?)```", section, re.DOTALL)
        assert len(blocks) == section.count("```sh"), "every block says where it runs"
        places = [(SERVERS if place == "every host" else place.split(" and "), script) for place, script in blocks]
        sections[title] = places
    return sections


def first_block(page, command):
    """Returns the first shell block of another guide that has this command."""
    blocks = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/guide" / page).read_text(), re.DOTALL)
    return next(block for block in blocks if command in block)


def backup_script():
    """Returns the command of the guide to backups, for the files that `restore_script` reads."""
    return "sudo " + re.sub(r"\bbackup(?=\.db)", "oncall", first_block("backup.md", "folkmoot backup"))


def restore_script():
    """Returns the recipe for systemd, for this group."""
    return first_block("systemd.md", "folkmoot restore").replace("trial", "oncall")


def upgrade_script():
    """Returns the command that first installed the package, with which the guide says to upgrade too."""
    _, script = read_guide(ROOT / GUIDE)["Start the members"][0]
    (install,) = [line for line in script.splitlines() if "apt-get install" in line]
    # The member must answer as soon as the package has restarted it.
    return f"{install}\nsudo folkmoot status\n"


class OnCallGuide(HostsCase):
    def setUp(self):
        super().setUp()
        self.hosts = {name: self.boot(name) for name in SERVERS}
        self.servers = list(self.hosts.values())
        self.guide = read_guide(ROOT / GUIDE)

    def test_it_leads_from_the_package_to_a_chat_that_survives_and_back(self):
        for host in self.servers:
            host.receive(package())
        self.start_the_members()
        self.chat()
        self.invite_a_colleague()
        file_id = self.share_a_file()
        self.lose_a_host()
        self.back_up()
        self.restore()
        self.hosts["alpha"].run(f"sudo folkmoot fetch {file_id} --output - | cmp - dump")
        for host in self.servers:
            host.run(upgrade_script())
        self.provide_names_and_ntfy()
        tokens = self.sign_in_five_people()
        self.try_a_phone()
        self.page_ben()
        self.remove_eli(tokens)
        self.remove()
        self.assertEqual({title for title, blocks in self.guide.items() if blocks}, set(), "these have not run")

    def test_its_restore_keeps_out_a_laptop_that_was_left_open_until_that_rejoins(self):
        alpha, beta, _ = self.servers
        for host in self.servers:
            host.receive(package())
        self.start_the_members()
        self.chat()
        laptop = self.boot("laptop")
        laptop.install(package())
        with self.open_on(laptop, "--name carol") as type_line:
            type_line(SECOND)
            self.until_confirmed(self.servers, SECOND)
            self.back_up()
            type_line(UNSAVED)
            self.until_confirmed(self.servers, UNSAVED)

            self.restore()
            eventually("doctor names the laptop", lambda: "carol" in beta.attempt("sudo folkmoot doctor")[1])
            advice = "folkmoot open oncall --rejoin"
            eventually("the laptop is told what to do", lambda: advice in laptop.attempt("folkmoot doctor")[1])
            self.assertNotIn("restored", laptop.run("folkmoot history"))
            self.assertEqual([host.show(UNIT, "NRestarts") for host in self.servers], ["0"] * 3)

        with self.open_on(laptop, "--rejoin") as type_line:
            type_line("carol is back")
            self.until_confirmed(self.servers, "carol is back")
            eventually("the laptop catches up", lambda: "restored" in laptop.run("folkmoot history"))
            eventually("the group is healthy", lambda: alpha.succeeds("sudo folkmoot doctor"))
        for host in self.servers:
            self.assertNotIn(UNSAVED, host.run("sudo folkmoot export"))
        with self.console(laptop, "folkmoot open oncall.old"):
            export = "folkmoot export --group oncall.old"
            eventually("the old chat can be saved", lambda: UNSAVED in laptop.attempt(export)[1])

    def test_it_upgrades_a_group_that_followed_the_guide_of_the_latest_release(self):
        alpha, beta, gamma = self.servers
        current, self.guide = self.guide, read_guide(RELEASED / GUIDE)
        for host in self.servers:
            host.receive(released_package())
        self.start_the_members()
        self.chat()
        former_version = alpha.run("folkmoot --version").split()[1]

        # Operators have made it their own: a file that only root reads, a stray variable, a drop-in, a second group.
        alpha.run("sudo chmod 600 /etc/folkmoot/oncall.env")
        alpha.run("echo FOLKMOOT_OWNER=ops | sudo tee -a /etc/folkmoot/oncall.env")
        beta.write(
            f"/etc/systemd/system/{UNIT}.service.d/override.conf",
            "[Service]\nExecStart=\nExecStart=/usr/bin/folkmoot --headless --tag rack=two\n",
        )
        gamma.write("/etc/folkmoot/stopped.env", "FOLKMOOT_PORT=8001\n")
        gamma.run("sudo systemctl enable folkmoot@stopped")
        ids = [host.status("oncall")["id"] for host in self.servers]

        self.guide = current
        for host in self.servers:
            host.receive(package())
            host.run(upgrade_script())
            self.until_quorum(self.servers, "oncall")
        version = alpha.run("folkmoot --version").split()[1]
        self.assertNotEqual(version, former_version)
        self.assertEqual(alpha.status("oncall")["versions"], dict.fromkeys(SERVERS, version))
        self.assertEqual([host.status("oncall")["id"] for host in self.servers], ids)
        self.assertIn("rack=two", alpha.run("sudo folkmoot members"))
        self.assertIn("FOLKMOOT_OWNER", alpha.journal(UNIT, "warning"))
        self.assertEqual(gamma.show("folkmoot@stopped", "ActiveState"), "inactive")
        self.lose_a_host()

    def start_the_members(self):
        blocks = self.guide["Start the members"]
        for name in SERVERS:
            self.assertLessEqual(sum(script.count("\n") for names, script in blocks if name in names), 4)
        self.step("Start the members")
        alpha = self.hosts["alpha"]
        self.assertRegex(alpha.run(f"systemctl status {UNIT}"), r"Status: .*waiting for.*beta.*gamma")
        self.step("Start the members")
        news = f"leader: {self.until_quorum(self.servers, 'oncall').name}"
        eventually("all name the leader", lambda: all(news in host.show(UNIT, "StatusText") for host in self.servers))

    def chat(self):
        self.step("Chat")
        self.until_confirmed(self.servers, FIRST)
        self.assertIn(FIRST, self.step("Chat"))

    def invite_a_colleague(self):
        laptop = self.boot("laptop")
        laptop.install(package())
        invitation = re.search(r"folkinvite1\w+", self.step("Invite a colleague"))[0]
        (_, join), (_, come_back) = self.guide.pop("Invite a colleague")
        for script, lines in (join, [invitation, "carol is here"]), (come_back, ["carol is back"]):
            with self.console(laptop, script) as type_line:
                for line in lines:
                    type_line(line)
                self.until_confirmed(self.servers, lines[-1])
        laptop.control("cut")

    def open_on(self, laptop, options):
        """Returns a console that opens the group with a fresh invitation."""
        invitation = re.search(r"folkinvite1\w+", self.hosts["alpha"].run("sudo folkmoot invite --once"))[0]
        laptop.run("umask 077; cat >invitation", invitation)
        return self.console(laptop, f"folkmoot open oncall --invite-file invitation {options}")

    def share_a_file(self):
        alpha, _, gamma = self.servers
        file_id = re.search(r"[0-9a-f]{64}", alpha.run("df -h | sudo folkmoot send - --name disks.txt"))[0]
        eventually("gamma hears of it", lambda: file_id in gamma.run("sudo folkmoot history"))
        gamma.run(f"sudo folkmoot fetch {file_id} --output - >disks.txt")
        self.assertRegex(gamma.run("cat disks.txt"), r"(?s)^Filesystem .* /run\n")

        # The member's sandbox hides both of these folders.
        digest = alpha.run("head -c 3M /dev/urandom | tee dump | sha256sum")
        file_id = re.search(r"[0-9a-f]{64}", alpha.run("sudo folkmoot send dump"))[0]
        eventually("gamma hears of it", lambda: file_id in gamma.run("sudo folkmoot history"))
        gamma.run(f"sudo folkmoot fetch {file_id} --output /tmp/dump")
        self.assertEqual(gamma.run("sudo cat /tmp/dump | sha256sum"), digest)
        return file_id

    def lose_a_host(self):
        alpha, *others = self.servers
        # The guide supposes that alpha leads.
        if self.until_quorum(self.servers, "oncall") is not alpha:
            alpha.run("sudo folkmoot step-down alpha")
        eventually("alpha leads", lambda: alpha.succeeds("sudo folkmoot leader --check"))
        names, power_off = self.guide["Lose a host"].pop(0)
        self.assertEqual(names, ["alpha"])
        # The kernel outlives a host here, and would close its connections politely.
        alpha.control("unplug")
        alpha.attempt(power_off)
        eventually("alpha is off", lambda: not alpha.succeeds("true"))

        self.step("Lose a host")
        self.until_confirmed(others, SECOND)
        self.assertRegex(self.step("Lose a host"), f"(?s){FIRST}.*{SECOND}")
        alpha.control("boot")
        self.until_confirmed([alpha], SECOND)
        self.until_quorum(self.servers, "oncall")

    def back_up(self):
        self.hosts["beta"].run(backup_script())

    def restore(self):
        """Loses the history on all hosts, restores it on beta, and follows the steps that `restore` prints."""
        alpha, beta, gamma = self.servers
        for host in self.servers:
            host.run(f"sudo systemctl stop {UNIT}; sudo systemctl clean --what=state {UNIT}")
        for host in self.servers:
            self.assertEqual(host.run("sudo find /var/lib/folkmoot -type f"), "")
        takeover = re.search("`(folkmoot takeover [^`]*)`", beta.run(restore_script()))[1]
        self.assertCountEqual(takeover.split()[2:], SERVERS)
        for host in alpha, gamma:
            host.run(f"sudo systemctl start {UNIT}")
        beta.run(f"sudo {takeover}")
        self.until_quorum(self.servers, "oncall")
        self.until_confirmed(self.servers, SECOND)
        self.assertRegex(gamma.run("sudo folkmoot history"), f"(?s){FIRST}.*{SECOND}")
        alpha.run("sudo folkmoot say restored")
        self.until_confirmed(self.servers, "restored")

    def provide_names_and_ntfy(self):
        """Sets up what the guide expects its reader to have. The hosts reach nothing but each other."""
        alpha, _, gamma = self.servers
        alpha.run(
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=chat -addext 'subjectAltName=DNS:*.example.org'"
            " -keyout chat.key -out chat.crt; scp chat.* beta:; scp chat.* gamma:"
        )
        names = "".join(f"10.78.0.{n} {name}.example.org chat.example.org\n" for n, name in enumerate(SERVERS, 1))
        for host in self.servers:
            host.run("sudo tee -a /etc/hosts", names + "10.78.0.3 ntfy.example.org\n")
            host.run("sudo cp chat.crt /usr/local/share/ca-certificates/; sudo update-ca-certificates")
        shutil.copy(shutil.which("ntfy"), self.work / "share/ntfy")
        gamma.run(
            "sudo systemd-run --same-dir /share/ntfy serve --listen-https :443 --cert-file chat.crt"
            " --key-file chat.key --visitor-request-limit-exempt-hosts 10.78.0.0/24"
        )
        eventually("ntfy listens", lambda: alpha.succeeds("curl --fail https://ntfy.example.org/v1/health"))

    def sign_in_five_people(self):
        title = "Five people on their phones"
        self.step(title)
        self.step(title)
        self.until_quorum(self.servers, "oncall")
        printed = re.findall(r"https://chat\.example\.org:8443/#(\w+)\n\*\*this link is (\w+)'s", self.step(title))
        tokens = {name: token for token, name in printed}
        self.assertEqual(self.signed_in(tokens, "chat"), ["ana", "ben", "cy", "dee", "eli"])
        return tokens

    def try_a_phone(self):
        self.step("Five people on their phones")
        tests = [f"ana (test) {name}: This is a test page for ana. Nothing is wrong." for name in SERVERS]
        eventually("every host has paged Ana", lambda: sorted(self.pages()) == tests)

    def page_ben(self):
        self.step("An alert pages Ben")
        pages = eventually("somebody is paged", lambda: [page for page in self.pages() if "(test)" not in page])
        self.assertEqual(pages, ["ben monitor[hook]: [FIRING] db1 is out of disk, @ben"])
        self.assertIn("db1 is out of disk, @ben", self.step("An alert pages Ben"))
        eventually("it is resolved", lambda: "no alert is open" in self.hosts["alpha"].run("sudo folkmoot alerts"))

    def pages(self):
        """Returns what ntfy has received, each line behind the name of its recipient."""
        poll = 'while read -r name url; do curl -fsS "$url/raw?poll=1" | sed "s/^/$name /"; done <oncall.topics'
        return self.hosts["alpha"].run(poll).splitlines()

    def remove_eli(self, tokens):
        self.assertIn(f"```\n{self.step('Eli leaves')}```", (ROOT / GUIDE).read_text())
        for name in SERVERS:
            self.assertEqual(self.signed_in(tokens, name), ["ana", "ben", "cy", "dee"])

    def signed_in(self, tokens, site):
        ask = f"""curl --fail https://{site}.example.org:8443/do --json '{{"do":"whoami"}}' --oauth2-bearer """
        return [name for name, token in tokens.items() if self.hosts["alpha"].succeeds(ask + token)]

    def remove(self):
        settings = ["chat.crt", "chat.key", "oncall.env", "oncall.secret", "oncall.topics"]
        for host in self.servers:
            host.run("sudo apt-get purge --yes folkmoot")
            self.assertFalse(host.succeeds("pgrep --uid folkmoot"))
            self.assertEqual(host.run("systemctl --failed --no-legend"), "")
            left = host.run("sudo find /usr /etc -xdev -ipath '*folkmoot*' ! -type d | sort")
            self.assertEqual(left.split(), [f"/etc/folkmoot/{name}" for name in settings])
            host.run("sudo test -s /var/lib/folkmoot/oncall/history.db")

    def step(self, title):
        """Runs the next block of a section on its hosts, and returns what they print."""
        names, script = self.guide[title].pop(0)
        return "".join(self.hosts[name].run(script) for name in names)

    def until_confirmed(self, hosts, text):
        eventually(f"all have confirmed {text!r}", lambda: all(host.has_confirmed("oncall", text) for host in hosts))
