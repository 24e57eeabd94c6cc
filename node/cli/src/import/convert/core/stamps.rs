//! The dates and times in front of WhatsApp's messages. A phone writes them as its language and region do.

use jiff::civil::DateTime;

/// The zeros of the Latin, Arabic, Persian, Devanagari, Bengali and Thai digits.
const ZEROS: [char; 6] = ['0', '\u{660}', '\u{6f0}', '\u{966}', '\u{9e6}', '\u{e50}'];
/// The words of a time without spaces and dots, and the first of the twelve hours that they can mean.
const DAY_PERIODS: [(&str, i16); 4] = [
    ("am vorm morgens vormittags nachts fm ap öö πμ sa pg damanhã damadrugada ص 上午 凌晨 清晨 早上 午前 오전", 0),
    ("mittags meiodia 中午", 6),
    ("pm nachm nachmittags em ip ös μμ ch ptg datarde م 下午 傍晚 午後 오후", 12),
    ("abends danoite 晚上", 15),
];
/// Words beside a time of 24 hours.
const FILLERS: [&str; 12] = ["", "à", "às", "alas", "at", "kl", "klo", "om", "um", "г", "гч", "น"];
const STAMP_BYTES: usize = 80;
/// Thai phones count the years of the Buddhist era.
const BUDDHIST_YEARS: i16 = 543;
const FIRST_YEAR: i16 = 2009;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum DateOrder {
    Dmy,
    Mdy,
    Ymd,
}

#[derive(Debug)]
pub(super) struct PhoneStamp {
    date: [i16; 3],
    /// None if it has a word that is not known.
    time: Option<[i16; 3]>,
    has_dots: bool,
    /// The punctuation between its numbers, and whether the year has four digits. It is the same in all lines of a file.
    pub(super) form: String,
    /// An iPhone has brackets around it, and Android a dash behind it.
    pub(super) is_of_iphone: bool,
    pub(super) begins_with_time: bool,
}

/// Returns true for the invisible signs that set the direction of writing.
pub(super) fn is_direction(c: char) -> bool {
    matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
}

fn digit(c: char) -> Option<i16> {
    let above = |zero: &char| u32::from(c).checked_sub(u32::from(*zero)).filter(|digit| *digit < 10);
    ZEROS.iter().find_map(above)?.try_into().ok()
}

impl PhoneStamp {
    /// Also returns the rest of the line.
    pub(super) fn read(line: &str) -> Option<(Self, &str)> {
        let line = line.trim_start_matches(is_direction);
        let (stamp, rest) = match line.strip_prefix('[') {
            Some(line) => line.split_once("] ")?,
            None => line.split_once(" - ").or_else(|| line.split_once(" – "))?,
        };
        if stamp.len() > STAMP_BYTES || !stamp.starts_with(|c| digit(c).is_some() || is_direction(c)) {
            return None;
        }
        let number =
            |digits: &str| digits.chars().try_fold(0_i16, |sum, c| sum.checked_mul(10)?.checked_add(digit(c)?));
        let groups = stamp.split(|c| digit(c).is_none()).filter(|digits| !digits.is_empty());
        let mut numbers = groups.map(number).collect::<Option<Vec<i16>>>().filter(|all| matches!(all.len(), 5 | 6))?;
        let separator = stamp.chars().find(char::is_ascii_punctuation)?;
        if separator == ':' {
            numbers.rotate_right(3);
        }
        let word = stamp.chars().filter(|c| c.is_alphabetic()).collect::<String>().to_lowercase();
        let hour = match DAY_PERIODS.iter().find(|(words, _)| words.split(' ').any(|known| known == word)) {
            Some((_, first)) => Some((first + (numbers[3] - first).rem_euclid(12)) % 24),
            None => FILLERS.contains(&word.as_str()).then_some(numbers[3]),
        };
        let signs = stamp.trim_end_matches(|c| digit(c).is_none()).split(|c| digit(c).is_some());
        // The word for a time of day may have its own dots.
        let signs = signs.map(|between| between.split(char::is_alphabetic).next().unwrap_or_default());
        let mut form: String = signs.flat_map(str::chars).filter(char::is_ascii_punctuation).collect();
        form.extend(numbers.iter().any(|number| *number >= 100).then_some('Y'));
        let stamp = Self {
            form,
            date: [numbers[0], numbers[1], numbers[2]],
            time: hour.map(|hour| [hour, numbers[4], numbers.get(5).copied().unwrap_or(0)]),
            has_dots: separator == '.',
            is_of_iphone: line.starts_with('['),
            begins_with_time: separator == ':',
        };
        Some((stamp, rest))
    }

    /// The order that this date shows by itself. No region has dots behind a month that comes first.
    pub(super) fn order(&self) -> Option<DateOrder> {
        match (self.date[0], self.date[1]) {
            (100.., _) => Some(DateOrder::Ymd),
            (13.., _) => Some(DateOrder::Dmy),
            (_, 13..) => Some(DateOrder::Mdy),
            _ => self.has_dots.then_some(DateOrder::Dmy),
        }
    }

    pub(super) fn local(&self, order: DateOrder) -> Option<DateTime> {
        let ((DateOrder::Dmy, [day, month, year])
        | (DateOrder::Mdy, [month, day, year])
        | (DateOrder::Ymd, [year, month, day])) = (order, self.date);
        let year = match year {
            ..52 => year + 2000,
            52..100 => year + 2500 - BUDDHIST_YEARS,
            2500.. => year - BUDDHIST_YEARS,
            _ => year,
        };
        let [hour, minute, second] = self.time.filter(|_| year >= FIRST_YEAR)?;
        let [month, day, hour, minute, second] = [month, day, hour, minute, second].map(|part| i8::try_from(part).ok());
        DateTime::new(year, month?, day?, hour?, minute?, second?, 0).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_the_same_from_every_phone() {
        for stamp in [
            "6/30/23, 4:05\u{202f}PM -",
            "30/06/2023 à 16:05 -",
            "30/6/23, 4:05 p.\u{a0}m. -",
            "30.06.23, 4:05 nachm. -",
            "30-06-2023 16:05 -",
            "2023. 6. 30. 오후 4:05 -",
            "٣٠\u{200f}/٦\u{200f}/٢٠٢٣، ٤:٠٥ م -",
            "30/6/66 16:05 -",
            "16:05, 30/06/2023 -",
            "\u{200e}[30.06.23, 16:05:00]",
            "[30.6.2023 klo 16.05.00]",
            "[2023/6/30 下午4:05:00]",
        ] {
            let line = format!("{stamp} Anna: a - b");
            let (read, rest) = PhoneStamp::read(&line).expect(stamp);
            assert_eq!(read.local(read.order().unwrap()).expect(stamp).to_string(), "2023-06-30T16:05:00", "{stamp}");
            assert_eq!(rest, "Anna: a - b");
        }
        let hour = |line| PhoneStamp::read(line).unwrap().0.local(DateOrder::Mdy).unwrap().hour();
        assert_eq!(["1/2/23, 12:05 AM - ", "1/2/23, 12:05 PM - "].map(hour), [0, 12]);
    }
}
