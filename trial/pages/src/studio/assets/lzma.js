'use strict';
// Unpacks the simulator. Browsers unpack only deflate by themselves, with which the download is 40 % larger.

/**
 * Decodes an `.lzma` file that states its length, as the LZMA specification describes it. Uses nothing outside of itself,
 * because it runs in a worker.
 * @param {Uint8Array} packed
 */
function unpackLzma(packed) {
  const header = new DataView(packed.buffer, packed.byteOffset);
  const [lc, lp, pb] = [packed[0] % 9, Math.floor(packed[0] / 9) % 5, Math.floor(packed[0] / 45)];
  const out = new Uint8Array(header.getUint32(5, true));
  // Where the probabilities of each kind of decision begin.
  const [MATCH, REP, G0, G1, G2, LONG, SLOT, SPECIAL, ALIGN, LENGTH, REP_LENGTH, LITERAL] = [0, 192, 204, 216, 228, 240, 432, 687, 802, 818, 1332, 1846];
  const chances = new Uint16Array(LITERAL + (0x300 << (lc + lp))).fill(1024);
  // The range and the code. A typed array keeps them unsigned without a number on the heap for each change.
  const coder = Uint32Array.of(0xffffffff, header.getUint32(14));
  let read = 18;
  const refill = () => {
    coder[0] <<= 8;
    coder[1] = (coder[1] << 8) | packed[read++];
  };
  const bit = (/** @type {number} */ at) => {
    const chance = chances[at];
    const bound = Math.imul(coder[0] >>> 11, chance) >>> 0;
    let value = 0;
    if (coder[1] < bound) {
      coder[0] = bound;
      chances[at] = chance + ((2048 - chance) >> 5);
    } else {
      coder[0] -= bound;
      coder[1] -= bound;
      chances[at] = chance - (chance >> 5);
      value = 1;
    }
    if (coder[0] < 1 << 24) refill();
    return value;
  };
  const tree = (/** @type {number} */ at, /** @type {number} */ bits) => {
    let node = 1;
    while (node < 1 << bits) node = (node << 1) | bit(at + node);
    return node - (1 << bits);
  };
  const reversed = (/** @type {number} */ at, /** @type {number} */ bits) => {
    let value = 0;
    for (let nth = 0, node = 1; nth < bits; nth++) {
      const next = bit(at + node);
      node = (node << 1) | next;
      value |= next << nth;
    }
    return value;
  };
  const length = (/** @type {number} */ at, /** @type {number} */ place) => (!bit(at) ? tree(at + 2 + place * 8, 3) : !bit(at + 1) ? 8 + tree(at + 130 + place * 8, 3) : 16 + tree(at + 258, 8));
  const distance = (/** @type {number} */ count) => {
    const slot = tree(SLOT + Math.min(count, 3) * 64, 6);
    if (slot < 4) return slot;
    const bits = (slot >> 1) - 1;
    const base = (2 | (slot & 1)) << bits;
    if (slot < 14) return base + reversed(SPECIAL + base - slot, bits);
    let direct = 0;
    for (let nth = 4; nth < bits; nth++) {
      coder[0] >>>= 1;
      const isSet = coder[1] >= coder[0];
      if (isSet) coder[1] -= coder[0];
      direct = (direct << 1) | (isSet ? 1 : 0);
      if (coder[0] < 1 << 24) refill();
    }
    return base + (direct << 4) + reversed(ALIGN, 4);
  };
  /** `matched` is the byte that the last match would have had next, or -1. */
  const literal = (/** @type {number} */ at, /** @type {number} */ matched) => {
    const base = LITERAL + 0x300 * (((at & ((1 << lp) - 1)) << lc) + ((at ? out[at - 1] : 0) >> (8 - lc)));
    let node = 1;
    for (let shift = 7; matched >= 0 && node < 0x100; shift--) {
      const expected = (matched >> shift) & 1;
      node = (node << 1) | bit(base + ((1 + expected) << 8) + node);
      if ((node & 1) !== expected) break;
    }
    while (node < 0x100) node = (node << 1) | bit(base + node);
    return node;
  };
  // The last four distances.
  const recent = new Int32Array(4);
  for (let at = 0, state = 0; at < out.length; ) {
    if (read > packed.length) throw new Error('the simulator is incomplete');
    const place = at & ((1 << pb) - 1);
    if (!bit(MATCH + state * 16 + place)) {
      out[at] = literal(at, state >= 7 ? out[at - recent[0] - 1] : -1);
      at++;
      state = state < 4 ? 0 : state < 10 ? state - 3 : state - 6;
      continue;
    }
    const isRepeated = bit(REP + state);
    const nth = !isRepeated ? 3 : !bit(G0 + state) ? 0 : !bit(G1 + state) ? 1 : 2 + bit(G2 + state);
    const isShort = isRepeated && nth === 0 && !bit(LONG + state * 16 + place);
    let count = isShort ? 1 : length(isRepeated ? REP_LENGTH : LENGTH, place) + 2;
    const back = isRepeated ? recent[nth] : distance(count - 2);
    for (let older = nth; older > 0; older--) recent[older] = recent[older - 1];
    recent[0] = back;
    state = state < 7 ? (isShort ? 9 : isRepeated ? 8 : 7) : isRepeated ? 11 : 10;
    for (; count > 0; count--, at++) out[at] = out[at - back - 1];
  }
  return out;
}
