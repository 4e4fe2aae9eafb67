'use strict';
// The rows of the timeline: partitions, racks, nodes and clients, each with its states now and, where they differ, before.

/** Narrower bands, in percent of the width, are drawn as part of the one before. */
const NARROW = 0.12;

/** @param {string} name @param {string} kind @param {Node} label @param {...Node} strips */
function row(name, kind, label, ...strips) {
  const track = element('div', { class: 'track' }, ...strips);
  const made = element('div', { class: `row ${kind}`, 'data-row': name }, element('div', { class: 'label' }, label), track);
  return made;
}

/**
 * The bands of a track.
 * @param {Scale} scale
 * @param {Band[]} bands
 * @param {number} end
 * @param {string} style
 */
function strip(scale, bands, end, style) {
  const made = element('div', { class: `strip ${style}` });
  let drawn = -Infinity;
  bands.forEach((band, nth) => {
    const to = bands[nth + 1]?.from ?? end;
    if (to <= scale.from || band.from >= scale.to || band.kind === 'plain' && !band.label) return;
    const [left, right] = [Math.max(0, scale.place(band.from)), Math.min(100, scale.place(to))];
    if (right - left < NARROW && left - drawn < NARROW) return;
    drawn = right;
    const shown = element('span', { class: `band ${band.kind}`, title: `${timeText(band.from)}: ${band.label}` });
    // Half a letter says nothing.
    if (right - left > 1.5) shown.append(band.label);
    if (band.leader) shown.classList.add(`member-${(band.leader - 1) % 6}`);
    place(shown, left, right - left);
    made.append(shown);
  });
  return made;
}

/** @param {HTMLElement} it @param {number} left in percent @param {number} width in percent */
function place(it, left, width) {
  it.style.left = `${left}%`;
  it.style.width = `${width}%`;
}

/** How many records a client had acknowledged or read, as bars. @param {Scale} scale @param {number[]} records */
function bars(scale, records) {
  const made = element('div', { class: 'strip bars' });
  const slot = 100_000;
  // A slot that is narrower than a pixel would not be seen: some slots become one bar.
  const joined = Math.max(1, Math.ceil((scale.to - scale.from) / slot / 240));
  const sums = [];
  for (let at = 0; at < records.length; at += joined) {
    sums.push(records.slice(at, at + joined).reduce((sum, some) => sum + some, 0));
  }
  // After an interruption many records come at once. They must not make all other bars invisible.
  const some = sums.filter(sum => sum > 0).sort((a, b) => a - b);
  const most = Math.max(1, 3 * (some[some.length >> 1] ?? 1));
  sums.forEach((sum, nth) => {
    const from = nth * joined * slot;
    const left = scale.place(from);
    const width = scale.place(from + joined * slot) - left;
    if (!sum || left + width < 0 || left > 100) return;
    const bar = element('i', {});
    place(bar, left, width);
    bar.style.height = `${Math.min(100, (sum / most) * 100)}%`;
    made.append(bar);
  });
  return made;
}

/** Whether two tracks differ. @param {Track} now @param {Track | undefined} before */
const differs = (now, before) => JSON.stringify(now) !== JSON.stringify(before);

/** The rows of a run. @param {Scale} scale @param {ShownRun} run @param {ShownRun | null} before */
function trackRows(scale, run, before) {
  return run.tracks.map(track => {
    const strips = [strip(scale, track.bands, run.ended, 'now')];
    if (track.records) strips[0].append(...bars(scale, track.records).childNodes);
    const other = before?.tracks.find(({ name, role }) => name === track.name && role === track.role);
    if (before && differs(track, other)) {
      const old = strip(scale, other?.bands ?? [], before.ended, 'before');
      if (other?.records) old.append(...bars(scale, other.records).childNodes);
      old.title = 'The run before the change';
      strips.push(old);
    }
    // A long name is cut before its end: names often differ only there.
    const parts = [track.name.slice(0, -8), track.name.slice(-8)].map(part => element('span', {}, part));
    const name = element('span', { class: 'name', title: track.name }, ...parts);
    if (track.rack) name.append(element('small', { class: 'in-rack', title: `in rack ${track.rack}` }, track.rack));
    return row(track.name, track.role, name, ...strips);
  });
}

/** The state of a row at a moment, in words. @param {ShownRun} run @param {string} name @param {number} at */
function stateAt(run, name, at) {
  const track = run.tracks.find(it => it.name === name);
  return track?.bands.findLast(band => band.from <= at)?.label ?? '';
}
