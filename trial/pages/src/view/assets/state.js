'use strict';
// The state of the cluster at any moment.
//
// A series is a value that changes, such as the log end of orders-0 on broker-2. Each shape of events lists the
// series that it sets. So the value at a moment is that of the last event of these shapes.

/** What a series is about. `id` is the number of a transactional id. */
/** @typedef {{ lane?: number, partition?: number, group?: number, id?: number }} Subject */
/**
 * A value, and the event that set it; -1 if that was before the first event.
 * @template Value
 * @typedef {{ value: Value, event: number }} Known
 */

class States {
  /** @param {Run} run */
  constructor(run) {
    const { series, texts, textual } = run.about.state;
    this.texts = texts;
    this.run = run;
    this.textual = series.map(([fact]) => textual.includes(fact));
    /** @type {Map<string, number>} */
    this.index = new Map(series.map((key, nth) => [key.join(' '), nth]));
    /**
     * The shapes that set each series, with the place of the value among their numbers.
     * @type {{ shape: Shape, place: number }[][]}
     */
    this.setters = series.map(() => []);
    /** The partitions of each fact and lane. @type {Map<string, number[]>} */
    this.partitions = new Map();
    for (const [fact, lane, partition] of series) {
      if (lane === null || partition === null) continue;
      const key = `${fact} ${lane}`;
      const known = this.partitions.get(key);
      if (known) known.push(partition);
      else this.partitions.set(key, [partition]);
    }
    this.initial = new Float64Array(series.length);
    for (const [nth, value] of run.about.initial ?? []) this.initial[nth] = value;
    for (const shape of run.shapes) {
      if (!shape.sets.length) continue;
      // The numbers of the text come first.
      const first = [...shape.pattern].filter(letter => letter.charCodeAt(0) < 15).length;
      shape.sets.forEach((nth, place) => this.setters[nth].push({ shape, place: (first + place) * shape.count }));
    }
  }

  /**
   * The number of a series, or -1.
   * @param {string} fact
   * @param {Subject} of
   */
  find(fact, { lane, partition, group, id }) {
    const key = [fact, lane, partition, group, ...(id === undefined ? [] : [id])].map(part => part ?? '').join(' ');
    return this.index.get(key) ?? -1;
  }

  /**
   * The partitions for which a node has ever had a value.
   * @param {string} fact
   * @param {number} lane
   */
  partitionsOf(fact, lane) {
    return this.partitions.get(`${fact} ${lane}`) ?? [];
  }

  /** @param {number} series @param {number} value @returns {string | number | null} */
  meaning(series, value) {
    if (value === 0) return null;
    return this.textual[series] ? this.texts[value - 1] : value - 1;
  }

  /**
   * The value after an event.
   * @param {number} moment
   * @param {string} fact
   * @param {Subject} of
   * @returns {Known<any> | null}
   */
  at(moment, fact, of) {
    const series = this.find(fact, of);
    if (series < 0) return null;
    let [last, value] = [-1, this.initial[series]];
    for (const { shape, place } of this.setters[series]) {
      const nth = firstFrom(shape.events, moment + 1) - 1;
      if (nth >= 0 && shape.events[nth] > last) {
        last = shape.events[nth];
        value = numbersOf(shape)[place + nth];
      }
    }
    const meaning = this.meaning(series, value);
    return meaning === null ? null : { value: meaning, event: last };
  }

  /**
   * All values of a series, the earliest first. Only for series that change seldom.
   * @param {string} fact
   * @param {Subject} of
   * @returns {Known<any>[]}
   */
  history(fact, of) {
    const series = this.find(fact, of);
    if (series < 0) return [];
    const values = [{ value: this.meaning(series, this.initial[series]), event: -1 }];
    for (const { shape, place } of this.setters[series]) {
      const numbers = numbersOf(shape);
      shape.events.forEach((event, nth) => values.push({ value: this.meaning(series, numbers[place + nth]), event }));
    }
    return values.sort((a, b) => a.event - b.event);
  }
}
