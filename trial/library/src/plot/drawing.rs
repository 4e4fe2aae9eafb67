//! A drawing: lines, boxes and texts on white, in pixels from the upper left corner.

use std::fmt::Write as _;

use crate::{escape::xml, report::words::shortened};

/// Red, green and blue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Colour(pub u8, pub u8, pub u8);

impl Colour {
    /// The background.
    pub const WHITE: Colour = Colour(255, 255, 255);
    /// Text and limits.
    pub const INK: Colour = Colour(22, 25, 29);
    /// Text that matters less.
    pub const FAINT: Colour = Colour(80, 90, 101);
    /// The grid.
    pub const GRID: Colour = Colour(222, 226, 230);
    /// A stretch of time.
    pub const SHADE: Colour = Colour(240, 242, 245);
    /// A time in which a part of the cluster has failed.
    pub const ALARM: Colour = Colour(179, 18, 63);
    /// The colours of curves. Neighbours differ in brightness, and none is red or green.
    pub const CURVES: [Colour; 4] =
        [Colour(0, 62, 126), Colour(224, 138, 0), Colour(122, 72, 160), Colour(86, 180, 233)];
}

/// How a line looks.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stroke {
    /// Its colour.
    pub colour: Colour,
    /// Its width.
    pub width: f32,
    /// The lengths of dashes and gaps. Empty for a solid line.
    pub dashes: &'static [f32],
}

impl Stroke {
    /// A thin solid line.
    pub(crate) const fn thin(colour: Colour) -> Stroke {
        Stroke { colour, width: 1.0, dashes: &[] }
    }

    /// The line of a curve. Curves of one colour differ by `pattern`.
    pub const fn of_curve(colour: usize, pattern: usize) -> Stroke {
        const PATTERNS: [&[f32]; 4] = [&[], &[6.0, 3.0], &[1.5, 2.5], &[9.0, 3.0, 2.0, 3.0]];
        Stroke { colour: Colour::CURVES[colour % 4], width: 1.6, dashes: PATTERNS[pattern % 4] }
    }
}

/// Which part of a text stands at its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anchor {
    /// Its beginning.
    Start,
    /// Its middle.
    Middle,
    /// Its end.
    End,
}

/// A part of a drawing.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// A line through points.
    Line(Vec<(f32, f32)>, Stroke),
    /// A filled box: left, top, width, height.
    Box([f32; 4], Colour),
    /// One line of text.
    Text {
        /// A point of its baseline.
        at: (f32, f32),
        /// Which part of the text stands there.
        anchor: Anchor,
        /// The size of the font.
        size: f32,
        /// Its colour.
        colour: Colour,
        /// The text.
        text: String,
    },
}

/// A picture that grows downwards.
#[derive(Clone, Debug, PartialEq)]
pub struct Drawing {
    /// What it shows.
    pub title: String,
    /// Its height so far.
    pub height: f32,
    /// Its parts, from back to front.
    pub shapes: Vec<Shape>,
}

impl Drawing {
    /// The width of every drawing.
    pub const WIDTH: f32 = 920.0;
    /// The size of all text but the title.
    pub(super) const FONT: f32 = 12.0;
    /// The width of an average letter, in a wide font.
    pub(super) const LETTER: f32 = 6.7;
    /// The distance of lines of text.
    pub(super) const LINE: f32 = 17.0;

    /// A drawing with nothing but its title.
    pub fn new(title: &str) -> Drawing {
        let (at, text) = ((12.0, 26.0), shortened(title, 100));
        let head = Shape::Text { at, anchor: Anchor::Start, size: 16.0, colour: Colour::INK, text };
        Drawing { title: title.into(), height: 34.0, shapes: vec![head] }
    }

    /// Adds a line of text below everything.
    pub fn caption(&mut self, text: &str) {
        self.height += Drawing::LINE;
        self.text((12.0, self.height - 4.0), Anchor::Start, Colour::FAINT, &shortened(text, 135));
    }

    pub(super) fn text(&mut self, at: (f32, f32), anchor: Anchor, colour: Colour, text: &str) {
        self.shapes.push(Shape::Text { at, anchor, size: Drawing::FONT, colour, text: text.into() });
    }

    pub(super) fn line(&mut self, from: (f32, f32), to: (f32, f32), stroke: Stroke) {
        self.shapes.push(Shape::Line(vec![from, to], stroke));
    }

    /// The drawing as SVG. It has no script and no style sheet, so it may also stand inside a page.
    pub fn svg(&self) -> String {
        let (width, height) = (Drawing::WIDTH, self.height.ceil());
        let hex = |Colour(red, green, blue): Colour| format!("#{red:02x}{green:02x}{blue:02x}");
        let mut out = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
             role=\"img\" font-family=\"DejaVu Sans, Verdana, sans-serif\" stroke-linejoin=\"round\">\n<title>{}</title>\n\
             <rect width=\"{width}\" height=\"{height}\" fill=\"#fff\"/>\n",
            xml::text(&self.title)
        );
        for shape in &self.shapes {
            let _ = match shape {
                Shape::Line(points, Stroke { colour, width, dashes }) => {
                    let points: Vec<String> = points.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect();
                    let dashes: Vec<String> = dashes.iter().map(f32::to_string).collect();
                    let dashes = if dashes.is_empty() {
                        String::new()
                    } else {
                        format!(" stroke-dasharray=\"{}\"", dashes.join(" "))
                    };
                    let (points, colour) = (points.join(" "), hex(*colour));
                    writeln!(
                        out,
                        "<path d=\"M{points}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"{width}\"{dashes}/>"
                    )
                }
                Shape::Box([x, y, width, height], colour) => {
                    let colour = hex(*colour);
                    writeln!(
                        out,
                        "<rect x=\"{x:.1}\" y=\"{y:.1}\" width=\"{width:.1}\" height=\"{height:.1}\" fill=\"{colour}\"/>"
                    )
                }
                Shape::Text { at: (x, y), anchor, size, colour, text } => {
                    let anchor = match anchor {
                        Anchor::Start => "",
                        Anchor::Middle => " text-anchor=\"middle\"",
                        Anchor::End => " text-anchor=\"end\"",
                    };
                    let (colour, text) = (hex(*colour), xml::text(text));
                    writeln!(
                        out,
                        "<text x=\"{x:.1}\" y=\"{y:.1}\" font-size=\"{size}\" fill=\"{colour}\"{anchor}>{text}</text>"
                    )
                }
            };
        }
        out + "</svg>\n"
    }
}
