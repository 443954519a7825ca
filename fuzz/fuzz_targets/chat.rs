#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| chat::fuzz::chat(input, std::time::Instant::now()));
