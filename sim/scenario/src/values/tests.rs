//! Values are read as people write them, and written as they are read.

use super::*;

#[test]
fn a_duration_needs_a_unit_and_reads_back() {
    for (text, micros) in
        [("500us", 500), ("20ms", 20_000), ("1.5s", 1_500_000), ("2m", 120_000_000), ("0.25ms", 250)]
    {
        let span: Span = text.parse().expect(text);
        assert_eq!(span, Span::micros(micros));
        assert_eq!(span.to_string().parse(), Ok(span));
    }
    for text in ["20", "ms", "-1s", "1e3s", "1.s", "5ns", "0.5us", "9999999999h"] {
        assert!(text.parse::<Span>().is_err(), "the duration must be refused: {text}");
    }
}

#[test]
fn a_chance_is_an_exact_fraction() {
    for (json, ratio) in [
        ("0.001", Ratio(1, 1_000)),
        ("0.1", Ratio(1, 10)),
        ("1", Ratio(1, 1)),
        ("0.0", Ratio(0, 1)),
        ("\"1/3\"", Ratio(1, 3)),
        ("\"3%\"", Ratio(3, 100)),
    ] {
        let chance: Chance = serde_json::from_str(json).expect(json);
        assert_eq!(chance.0, ratio, "{json}");
        let again: Chance =
            serde_json::from_str(&serde_json::to_string(&chance).expect("the value can be written as JSON"))
                .expect("the written value can be read");
        assert_eq!(again, chance);
    }
    for json in ["1.5", "-0.1", "\"1/0\"", "\"x\"", "true"] {
        assert!(serde_json::from_str::<Chance>(json).is_err(), "the chance must be refused: {json}");
    }
}

#[test]
fn a_rate_gives_an_interval() {
    let rate: Rate = "400/s".parse().expect("the written value can be read");
    assert_eq!(rate.interval(), Duration::from_micros(2_500));
    assert_eq!(
        "0.5/s".parse::<Rate>().expect("the written value can be read").interval(),
        Duration::from_secs(2)
    );
    assert_eq!("30/m".parse::<Rate>().expect("the written value can be read").to_string(), "30/m");
    assert!("0/s".parse::<Rate>().is_err() && "400".parse::<Rate>().is_err());
    for text in ["400 /s", " 400 / s", "400/sec", "400 per second", "0.4k/s", "24000/min", "24 k/m"] {
        assert_eq!(text.parse::<Rate>().expect(text).interval(), Duration::from_micros(2_500), "{text}");
    }
    for text in ["400/ms", "400/", "/s", "400 kg/s", "400M/s", "-4/s", "4,5/s"] {
        assert!(text.parse::<Rate>().is_err(), "{text}");
    }
}

#[test]
fn a_size_reads_back() {
    assert_eq!("1KiB".parse(), Ok(Size(1024)));
    assert_eq!(Size(1 << 20).to_string(), "1MiB");
    assert_eq!("10MB/s".parse(), Ok(Bandwidth(10_000_000)));
    assert!("10MB".parse::<Bandwidth>().is_err() && "0B/s".parse::<Bandwidth>().is_err());
}

#[test]
fn sizes_are_read_as_people_write_them() {
    for (text, bytes) in [
        ("1 KiB", 1_024),
        ("1kib", 1_024),
        ("1 mb", 1_000_000),
        ("1.5MB", 1_500_000),
        ("512 bytes", 512),
        (" 2GiB ", 2 << 30),
    ] {
        assert_eq!(text.parse(), Ok(Size(bytes)), "{text}");
    }
    for text in ["1Mb", "1k", "1M", "1", "KiB", "1,5MB", "1 KiB/s", "0.3B", "-1B"] {
        assert!(text.parse::<Size>().is_err(), "{text}");
    }
    assert_eq!("64K".parse::<Size>(), Err("`64K` may mean two sizes: write \"64KiB\" or \"64kB\"".into()));
    for (text, bytes) in [
        ("10 MB/s", 10_000_000),
        ("10 MB / s", 10_000_000),
        ("80Mbit/s", 10_000_000),
        ("80 Mbps", 10_000_000),
        ("80Mb/s", 10_000_000),
        ("1Gbps", 125_000_000),
    ] {
        assert_eq!(text.parse(), Ok(Bandwidth(bytes)), "{text}");
    }
    for text in ["10mb/s", "10 MB", "1bit/s", "MB/s", "10/s"] {
        assert!(text.parse::<Bandwidth>().is_err(), "{text}");
    }
}

#[test]
fn a_chance_a_shift_and_a_seed_may_have_spaces() {
    assert_eq!("10 %".parse(), Ok(Chance(Ratio(1, 10))));
    assert_eq!(" 1 / 50 ".parse(), Ok(Chance(Ratio(1, 50))));
    assert_eq!(".25".parse(), Ok(Chance(Ratio(1, 4))));
    assert_eq!("- 30 s".parse(), Ok(Shift { back: true, by: Span::millis(30_000) }));
    assert_eq!(" 0X1F ".parse(), Ok(Seed(31)));
}
