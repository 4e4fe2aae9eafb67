'use strict';
// Lists the events around the moment, as text.

/** How many events the list has before and after the moment. */
const AROUND = 20;

/** @param {Run} run @param {View} view */
function eventsAround(run, { moment }) {
  const first = Math.max(0, moment - AROUND);
  const last = Math.min(run.count, moment + AROUND + 1);
  const rows = [];
  for (let event = first; event < last; event++) {
    const current = event === moment;
    rows.push(
      element(
        'tr',
        current ? { 'aria-current': 'true' } : {},
        element('td', {}, linkTo(seconds(run.times[event], 1), event)),
        element('td', {}, laneOf(run, event).name),
        element('td', { title: run.about.events.kinds[run.shapes[run.shapeOf[event]].kind][1] }, kindOf(run, event)),
        element('td', {}, textOf(run, event)),
      ),
    );
  }
  const more = (/** @type {string} */ text, /** @type {number} */ event) =>
    element('tr', {}, element('td', { colspan: '4' }, linkTo(text, event)));
  if (first > 0) rows.unshift(more('earlier events', first));
  if (last < run.count) rows.push(more('later events', last - 1));
  return element('table', { class: 'events' }, element('tbody', {}, ...rows));
}
