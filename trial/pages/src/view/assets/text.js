'use strict';
// Writes events and times as text.

/** The numbers of a shape's events: all first numbers, then all second ones, and so on. @param {Shape} shape */
function numbersOf(shape) {
  if (shape.numbers) return shape.numbers;
  const { bytes, count } = shape;
  let length = 0;
  for (const byte of bytes) if (byte < 128) length++;
  const numbers = new Float64Array(length);
  const reader = new NumberReader(bytes);
  let before = 0;
  for (let at = 0; at < length; at++) {
    if (at % count === 0) before = 0;
    before += reader.difference();
    numbers[at] = before;
  }
  shape.numbers = numbers;
  return numbers;
}

/** The text of an event, without node and kind. @param {Run} run @param {number} event */
function textOf(run, event) {
  const shape = run.shapes[run.shapeOf[event]];
  const numbers = numbersOf(shape);
  let at = firstFrom(shape.events, event);
  let text = '';
  for (const letter of shape.pattern) {
    const code = letter.charCodeAt(0);
    if (code > 14) {
      text += letter;
      continue;
    }
    // A code below 15 stands for a number that is padded with zeros to this length.
    text += String(numbers[at]).padStart(code, '0');
    at += shape.count;
  }
  return text;
}

/** @param {Run} run @param {number} event */
const laneOf = (run, event) => run.lanes[run.shapes[run.shapeOf[event]].lane];

/** @param {Run} run @param {number} event */
const kindOf = (run, event) => run.about.events.kinds[run.shapes[run.shapeOf[event]].kind][0];

/** What the page says of one event, such as that records are lost. @param {Run} run @param {number} event */
const remarkOn = (run, event) => run.about.remarks.filter(it => it.event === event).map(({ text }) => text).join(' ');

/** Seconds, with as many decimals as `step` microseconds need. @param {number} micros @param {number} [step] */
function seconds(micros, step = 1000) {
  const decimals = Math.max(0, Math.min(6, 6 - Math.floor(Math.log10(Math.max(1, step)))));
  return `${(micros / 1e6).toFixed(decimals)} s`;
}

/** A length of time in a suitable unit. @param {number} micros */
function duration(micros) {
  if (micros < 1000) return `${micros} µs`;
  if (micros < 1e6) return `${(micros / 1000).toFixed(micros < 1e4 ? 2 : 1)} ms`;
  return `${(micros / 1e6).toFixed(2)} s`;
}

// The next two do without `Intl`: its first use takes a tenth of a second on a phone.

/** A whole number with commas. @param {number} number */
const grouped = number => String(number).replace(/(?<!\.\d*)\B(?=(\d{3})+(?!\d))/g, ',');

/** Orders names by their letters and numbers: `c-9` comes before `c-10`. @param {string} one @param {string} other */
function byNameOrder(one, other) {
  const [a, b] = [one, other].map(name => name.toLowerCase().replace(/\d+/g, digits => digits.padStart(20, '0')));
  return a < b ? -1 : Number(a > b);
}

/**
 * An element with its content. Strings become text, never markup.
 * @template {keyof HTMLElementTagNameMap} Name
 * @param {Name} name
 * @param {Record<string, string>} attributes
 * @param {...(Node | string)} content
 * @returns {HTMLElementTagNameMap[Name]}
 */
function element(name, attributes, ...content) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...content);
  return made;
}

/** The head of a table. A column without a name gets no header cell. @param {string[]} names */
function tableHead(names) {
  const cells = names.map(name => (name ? element('th', { scope: 'col' }, name) : element('td', {})));
  return element('thead', {}, element('tr', {}, ...cells));
}

/** The element with this id. @param {string} id @returns {any} */
function byId(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no ${id}`);
  return found;
}

/**
 * A text that leads to an event when it is clicked.
 * @param {string} text
 * @param {number} event
 * @param {string} [style]
 */
function linkTo(text, event, style = '') {
  if (event < 0) return element('span', { class: style }, text);
  return element(
    'button',
    { class: `to ${style}`, 'data-event': String(event), title: `Go to event #${event}` },
    text,
  );
}
