//! The machine on which the figures are measured.

use std::{fs, thread};

/// The processor, as the kernel describes it.
pub(crate) struct Processor {
    /// The name of its model.
    pub(crate) model: String,
    /// True if it has instructions for SHA-256.
    pub(crate) has_sha: bool,
}

impl Processor {
    /// Returns the processor of this machine.
    pub(crate) fn detect() -> Self {
        Self::parse(&fs::read_to_string("/proc/cpuinfo").unwrap_or_default())
    }

    fn parse(cpuinfo: &str) -> Self {
        let field = |wanted: &str| {
            let mut fields = cpuinfo.lines().filter_map(|line| line.split_once(':'));
            fields.find(|(name, _)| name.trim() == wanted).map(|(_, value)| value.trim())
        };
        // On 64-bit ARM, the kernel gives numbers in place of a name.
        let model = match (field("model name"), field("CPU implementer"), field("CPU part")) {
            (Some(name), _, _) => name.to_owned(),
            (None, Some(implementer), Some(part)) => format!("ARM implementer {implementer} part {part}"),
            _ => "unknown processor".to_owned(),
        };
        let flags = field("flags").or_else(|| field("Features")).unwrap_or_default();
        Self { model, has_sha: flags.split_whitespace().any(|flag| matches!(flag, "sha_ni" | "sha2")) }
    }
}

/// Returns the number of cores that this process may use.
pub(crate) fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

/// Describes the machine in a line.
pub(crate) fn description() -> String {
    let Processor { model, has_sha } = Processor::detect();
    let with = if has_sha { "with" } else { "without" };
    let system = rustix::system::uname();
    let name = system.sysname().to_string_lossy();
    let release = system.release().to_string_lossy();
    let architecture = system.machine().to_string_lossy();
    format!("{} cores, {model} {with} SHA instructions, {name} {release} ({architecture})", cores())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_model_and_sha_instructions_are_found_on_x86_and_arm() {
        let cases = [
            ("model\t\t: 85\nmodel name\t: Xeon\nflags\t\t: aes avx2\n", "Xeon", false),
            ("model name\t: EPYC\nflags\t\t: aes sha_ni avx2\n", "EPYC", true),
            ("Features\t: sha2\nCPU implementer\t: 0x41\nCPU part\t: 0xd0c\n", "ARM implementer 0x41 part 0xd0c", true),
            ("Features\t: fp sha1\n", "unknown processor", false),
        ];
        for (cpuinfo, model, has_sha) in cases {
            let processor = Processor::parse(cpuinfo);
            assert_eq!((processor.model.as_str(), processor.has_sha), (model, has_sha));
        }
    }
}
