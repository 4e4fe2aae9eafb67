'use strict';
// Forms for any part of a scenario, made from the JSON Schema of scenarios. What the format can say, they can say.

/** @typedef {Record<string, any>} Schema */
/** The path of a value in the scenario. @typedef {string[]} Path */
/**
 * What the forms need to know.
 * @typedef {{ schema: Schema, settings: { of: string, key: string, default: string, about: string }[],
 *   at_once: string[], selectors: [string, string][], scenarios: string[], aliases: [string, string, string[]][] }} Catalogue
 */

/** @typedef {{ edits: Edit[], what: string }} FormChange */

/** Values to begin with, by the names that types have in the schema. */
const EXAMPLES = /** @type {Record<string, any>} */ ({
  Span: '1s', Spread: '100ms', Shift: '30s', Chance: 0.1, Bandwidth: '100kB/s', Size: '1MB', Rate: '10/s', Seed: '0x1',
  Pods: { brokers: { readiness_probe: { check: 'tcp' } } }, LogRecovery: { data: '500MB' }, LimitBandwidth: { node: 'broker-1', bandwidth: '100kB/s' },
});

/** Fields that take other values in these faults than elsewhere, with a value to begin with. */
const OWN_FIELDS = /** @type {Record<string, Record<string, string>>} */ ({
  upgrade: { to: '4.3' }, stall_thread: { node: 'any:client' },
});

/** The faults of credentials: what a listener must have for each, and the listener that the clients get if none has it. */
const LISTENERS = /** @type {[string[], (listener: any) => boolean, object][]} */ ([
  [['expire_certificate', 'expire_authority', 'rotate_certificate', 'change_truststore'], it => /SSL/.test(it.protocol), { protocol: 'SSL' }],
  [['use_password'], it => /SASL/.test(it.protocol) && it.mechanism !== 'OAUTHBEARER', { protocol: 'SASL_SSL', mechanism: 'PLAIN' }],
  [['stop_issuer'], it => it.mechanism === 'OAUTHBEARER', { protocol: 'SASL_SSL', mechanism: 'OAUTHBEARER' }],
]);

/** The fields that come first, where a part has them. The others follow in the order of the schema. */
const FIRST = ['id', 'name', 'do', 'node', 'when', 'at', 'event', 'for', 'topic', 'rate', 'acks', 'brokers', 'controllers', 'coordination', 'zookeepers', 'topics'];

/** Optional fields that are shown even if the scenario leaves them out, because they change most. */
const PROMINENT = ['acks', 'lose_unsynced', 'for'];

class Forms {
  /**
   * @param {Catalogue} catalogue
   * @param {Versions} versions
   */
  constructor(catalogue, versions) {
    this.catalogue = catalogue;
    this.versions = versions;
    /** The scenario with the standard names of its keys. The forms offer its names. @type {any} */
    this.content = {};
  }

  /** The other name of a key, as in sim/scenario/src/aliases.rs. @param {string | undefined} parent its standard name @param {string} key */
  aliasOf(parent, key) {
    return this.catalogue.aliases.find(([standard, older, parents]) => [standard, older].includes(key) && parents.includes(parent ?? ''));
  }

  /** The schema knows only the standard names of keys. @param {any} value @param {string} [parent] @returns {any} */
  withStandardNames(value, parent) {
    const standard = (/** @type {string} */ name) => this.aliasOf(parent, name)?.[0] ?? name;
    if (typeof value === 'string') return standard(value);
    if (Array.isArray(value)) return value.map(entry => this.withStandardNames(entry, parent));
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, entry]) => [standard(key), this.withStandardNames(entry, standard(key))]));
  }

  /** The changes with the names that their keys have in the text. @param {Edit[]} edits */
  inText(edits) {
    return edits.map(({ path, value }) => {
      let at = this.versions.current.content;
      const written = path.map((step, depth) => {
        const older = this.aliasOf(path.slice(0, depth).findLast(key => !/^\d+$/.test(key)), step)?.[1];
        const key = older && at?.[older] !== undefined ? older : step;
        at = at?.[key];
        return key;
      });
      return { path: written, value };
    });
  }

  /** @param {Edit[]} edits @param {string} what */
  change(edits, what) {
    this.versions.change(this.inText(edits), what);
  }

  /** Puts each key in a field into the text. Enter, or leaving the field, runs it. @param {HTMLInputElement | HTMLTextAreaElement} field @param {(text: string) => FormChange} changeOf */
  follow(field, changeOf) {
    const { versions } = this;
    const name = field.dataset.path ?? '';
    field.dataset.taken = field.value;
    const take = () => {
      if (field.value === field.dataset.taken) return;
      field.dataset.taken = field.value;
      const { edits, what } = changeOf(field.value);
      const text = versions.textAfter(this.inText(edits));
      if (text !== null) versions.type(name, text, what);
    };
    for (const event of ['input', 'change']) field.addEventListener(event, take);
    for (const event of ['change', 'blur']) field.addEventListener(event, () => versions.onLeaving(() => versions.finish(name)));
  }

  /** The schema behind references, and the name of its type. @param {Schema} schema @returns {{ schema: Schema, type: string, about: string }} */
  resolve(schema) {
    const about = schema.description ?? '';
    const options = (schema.anyOf ?? []).filter((/** @type {Schema} */ it) => it.type !== 'null');
    if (schema.anyOf && options.length === 1) return { ...this.resolve(options[0]), about };
    if (!schema.$ref) return { schema, type: '', about };
    const type = schema.$ref.split('/').at(-1);
    const target = this.catalogue.schema.$defs[type];
    const inner = this.resolve(target);
    return { schema: inner.schema, type, about: about || inner.about };
  }

  /** A value to begin with. @param {Schema} schema @returns {any} */
  example(schema) {
    const { schema: it, type } = this.resolve(schema);
    if (type in EXAMPLES) return structuredClone(EXAMPLES[type]);
    const topic = this.content.topology?.topics?.[0]?.name ?? 'orders';
    if (type === 'Selector') return `leader:${topic}-0`;
    if (type === 'PartitionName') return `${topic}-0`;
    if (it.enum) return it.enum[0];
    if (it.oneOf) {
      const first = it.oneOf[0];
      return 'const' in first ? first.const : first.enum ? first.enum[0] : this.example(first);
    }
    if (it.properties) {
      const required = it.required ?? [];
      return Object.fromEntries(required.map((/** @type {string} */ key) => [key, this.named(key, it.properties[key], topic)]));
    }
    if (it.type === 'array') {
      const least = it.minItems ?? 0;
      return Array.from({ length: least }, () => this.example(it.items ?? it.prefixItems?.[0] ?? {}));
    }
    const types = [it.type].flat();
    if (types.includes('boolean') && !types.includes('string')) return false;
    if (types.includes('integer') || types.includes('number')) return Math.max(1, it.minimum ?? 1);
    return types.includes('object') ? {} : '';
  }

  /** Some keys say more than their types. @param {string} key @param {Schema} schema @param {string} topic */
  named(key, schema, topic) {
    if (key === 'topic') return topic;
    if (key === 'dir') return '/data/b';
    if (key === 'sides') return [['broker-1'], ['rest']];
    if (key === 'to' && this.resolve(schema).type === 'Selector') return `followers:${topic}-0`;
    if (key === 'ppm') return 200;
    return this.example(schema);
  }

  /** @param {Path} path @param {any} value null removes it @param {string} [what] @returns {FormChange} */
  changeTo(path, value, what) {
    const name = path.filter(step => !/^\d+$/.test(step)).slice(-2).join(' ');
    const text = value === null ? `${name} removed` : `${name} = ${typeof value === 'object' ? '…' : value}`;
    return { edits: [{ path, value: value === null ? null : JSON.stringify(value) }], what: what ?? text };
  }

  /** @param {Path} path @param {any} value @param {string} [what] */
  set(path, value, what) {
    const change = this.changeTo(path, value, what);
    this.change(change.edits, change.what);
  }

  /**
   * The control for a value.
   * @param {Schema} schema @param {any} value @param {Path} path @param {string} name
   * @returns {HTMLElement}
   */
  control(schema, value, path, name) {
    const { schema: it, type } = this.resolve(schema);
    if (it.oneOf) return this.choice(it, value, path, name);
    if (it.enum) return this.select(it.enum, value, path, name);
    // A value of the wrong kind is shown as it is written, so that it can be corrected.
    const fits = it.type === 'array' ? Array.isArray(value) : isRecord(value);
    if (!fits && value !== undefined && value !== null && it.type !== 'boolean') return this.text(it, type, value, path, name);
    if (it.properties) return this.object(it, value ?? {}, path, name);
    if (it.additionalProperties && typeof it.additionalProperties === 'object') return this.map(it, value ?? {}, path, name);
    if (it.type === 'array') return this.list(it, value ?? [], path, name);
    if (it.type === 'boolean') {
      const box = element('input', { type: 'checkbox', 'aria-label': name, 'data-path': path.join('/') });
      box.checked = Boolean(value);
      box.addEventListener('change', () => this.set(path, box.checked));
      return box;
    }
    return this.text(it, type, value, path, name);
  }

  /** A value that is written. @param {Schema} it @param {string} type @param {any} value @param {Path} path @param {string} name */
  text(it, type, value, path, name) {
    const written = valueText(value ?? '');
    if (path.at(-1) === 'about' || written.includes('\n')) return this.lines(written, path, name);
    const input = element('input', { value: written, 'aria-label': name, 'data-path': path.join('/'), spellcheck: 'false' });
    const options = this.offered(type, path);
    if (options.length) input.setAttribute('list', this.offer(options));
    const types = [it.type].flat();
    const onlyText = types.length === 1 && types[0] === 'string';
    this.follow(input, typed => {
      const text = typed.trim();
      if (!text && value === undefined) return this.changeTo(path, null);
      const change = this.changeTo(path, text);
      // What is not JSON stays a text. If that is wrong there, the answer says so.
      return onlyText || readSource(text).mistake ? change : { ...change, edits: [{ path, value: text }] };
    });
    return input;
  }

  /** A text of several lines: a field of one line would join them. @param {string} written @param {Path} path @param {string} name */
  lines(written, path, name) {
    const rows = String(Math.min(12, written.split('\n').length + 1));
    const area = element('textarea', { 'aria-label': name, 'data-path': path.join('/'), rows });
    area.value = written;
    this.follow(area, text => this.changeTo(path, text));
    return area;
  }

  /** Names that fit here. @param {string} type @param {Path} path @returns {string[]} */
  offered(type, path) {
    const topology = this.content.topology ?? {};
    const named = listIn(topology.topics).filter(topic => typeof topic?.name === 'string');
    const topics = named.map(topic => topic.name);
    const partitions = named.flatMap(topic => Array.from({ length: Math.min(8, topic.partitions ?? 1) }, (_, nth) => `${topic.name}-${nth}`));
    if (type === 'PartitionName') return partitions;
    if (path.at(-1) === 'topic') return topics;
    if (type !== 'Selector') return [];
    const numbered = (/** @type {string} */ role, /** @type {number} */ count) =>
      Array.from({ length: Math.min(9, count ?? 0) }, (_, nth) => `${role}-${nth + 1}`);
    const clients = listIn(this.content.workload).flatMap((/** @type {any} */ actor) =>
      Object.values(actor ?? {}).map((/** @type {any} */ client) => client?.name ?? []));
    const roles = ['leader', 'follower', 'followers', 'isr'].flatMap(role => partitions.map((/** @type {string} */ it) => `${role}:${it}`));
    const others = this.catalogue.selectors.map(([form]) => form).filter(form => /^(any|all|controller|zookeeper):[a-z]+$|^rest$/.test(form));
    const racks = Array.isArray(topology.racks) ? topology.racks : [...'abcdefgh'].slice(0, topology.racks ?? 0);
    const voters = topology.coordination === 'zookeeper'
      ? numbered('zookeeper', topology.zookeepers ?? topology.controllers ?? 3)
      : numbered('controller', topology.controllers ?? topology.zookeepers);
    const ofRacks = [...new Set(racks)].filter(rack => rack).map(rack => `rack:${rack}`);
    return [...numbered('broker', topology.brokers), ...voters, ...ofRacks, ...clients.flat(), ...roles, ...others];
  }

  /** A list of proposals. Returns its id. @param {string[]} options */
  offer(options) {
    const id = `offer-${options.length}-${options.join(' ').replace(/[^a-z0-9]+/gi, '-').slice(0, 200)}`;
    if (!document.getElementById(id)) {
      document.body.append(element('datalist', { id }, ...options.map(value => element('option', { value }))));
    }
    return id;
  }

  /** @param {any[]} options @param {any} value @param {Path} path @param {string} name */
  select(options, value, path, name) {
    const select = element('select', { 'aria-label': name, 'data-path': path.join('/') });
    // A value that is none of them stays visible.
    const all = value === undefined || options.includes(value) ? options : [value, ...options];
    if (value === undefined) select.append(element('option', { value: '' }, 'default'));
    select.append(...all.map(option => element('option', { value: String(option) }, visible(String(option)))));
    select.value = String(value ?? '');
    select.addEventListener('change', () => this.set(path, all.find(option => String(option) === select.value) ?? null));
    return select;
  }

  /** A choice between kinds of values: `{ "crash": { … } }`. @param {Schema} it @param {any} value @param {Path} path @param {string} name */
  choice(it, value, path, name) {
    /** @type {[string, Schema][]} */
    const kinds = it.oneOf.flatMap((/** @type {Schema} */ option) => {
      if ('const' in option) return [[option.const, option]];
      // Other spellings are shown only where the scenario has them.
      if (option.enum) return option.enum.includes(value) ? [[value, { const: value }]] : [];
      if (option.properties) return [[Object.keys(option.properties)[0], option]];
      return [['other', option]];
    });
    const now = typeof value === 'object' && value !== null ? Object.keys(value)[0] : value;
    /** @type {[string, Schema]} */
    const none = ['default', { const: null }];
    if (value === undefined) kinds.unshift(none);
    const [, chosen] = kinds.find(([kind]) => kind === now) ?? kinds.find(([kind]) => kind === 'other') ?? kinds[0];
    const select = element('select', { 'aria-label': name, 'data-path': path.join('/') });
    for (const [kind] of kinds) select.append(element('option', { value: kind }, String(kind).replaceAll('_', ' ')));
    select.value = kinds.find(([, option]) => option === chosen)?.[0] ?? '';
    select.addEventListener('change', () => {
      const option = /** @type {[string, Schema]} */ (kinds.find(([kind]) => String(kind) === select.value))[1];
      if ('const' in option) return this.set(path, option.const);
      const made = this.example(option);
      // What both kinds have, such as the node, stays.
      const [kind] = Object.keys(option.properties ?? {});
      const before = typeof value === 'object' && value ? Object.values(value)[0] : null;
      const known = kind && this.resolve(option.properties[kind]).schema.properties;
      const own = (/** @type {string} */ key) => OWN_FIELDS[kind]?.[key] ?? OWN_FIELDS[now]?.[key];
      const differs = (/** @type {string} */ key) => own(key) !== undefined;
      if (kind in OWN_FIELDS) Object.assign(made[kind], OWN_FIELDS[kind]);
      for (const key of Object.keys(known ?? {})) if (before?.[key] !== undefined && !differs(key)) made[kind][key] = before[key];
      const edits = [{ path, value: JSON.stringify(made) }];
      // Only a broker with several directories can lose one.
      if (made[kind]?.dir && !this.content.topology?.broker_config?.['log.dirs']) {
        edits.push({ path: ['topology', 'broker_config', 'log.dirs'], value: JSON.stringify('/data/a,/data/b') });
      }
      if (['rolling_update', 'drain', 'late_volume'].includes(kind) && !this.content.topology?.pods) {
        edits.push({ path: ['topology', 'pods'], value: JSON.stringify(EXAMPLES.Pods) });
      }
      const [, fits, listener] = LISTENERS.find(([faults]) => faults.includes(kind)) ?? [];
      const { clients, brokers, controllers } = this.content.topology?.security ?? {};
      if (fits && ![clients, brokers, controllers].some(it => it && fits(it))) {
        edits.push({ path: ['topology', 'security', 'clients'], value: JSON.stringify(listener) });
      }
      // What happens at once has no length.
      const length = path.at(-1) === 'do' && this.catalogue.at_once.includes(kind) ? [{ path: [...path.slice(0, -1), 'for'], value: null }] : [];
      this.change([...edits, ...length], `${name} = ${select.value}`);
    });
    const about = element('small', {}, chosen.description ?? '');
    const made = element('div', { class: 'choice' }, select, about);
    if (chosen.properties) {
      const kind = Object.keys(chosen.properties)[0];
      made.append(this.control(chosen.properties[kind], value?.[kind], [...path, kind], kind));
    } else if (!('const' in chosen)) made.append(this.control(chosen, value, path, name));
    return made;
  }

  /** @param {Schema} it @param {any} value @param {Path} path @param {string} name */
  object(it, value, path, name) {
    const required = new Set(it.required ?? []);
    const rank = (/** @type {string} */ key) => (FIRST.includes(key) ? FIRST.indexOf(key) : FIRST.length);
    const keys = Object.keys(it.properties).sort((a, b) => rank(a) - rank(b));
    const atOnce = this.catalogue.at_once.includes(Object.keys(value?.do ?? {})[0]);
    const offered = PROMINENT.filter(key => key !== 'for' || !atOnce);
    const shown = keys.filter(key => required.has(key) || value?.[key] !== undefined || offered.includes(key));
    const rows = shown.map(key => this.entry(it.properties[key], value?.[key], [...path, key], key, !required.has(key)));
    const others = keys.filter(key => !shown.includes(key) && key !== '$schema' && key !== 'origin');
    const table = element('div', { class: 'fields', role: 'group', 'aria-label': name }, ...rows);
    if (others.length) {
      const add = element('select', { class: 'add', 'aria-label': `add to ${name}`, 'data-path': [...path, '+'].join('/') });
      add.append(element('option', { value: '' }, '+ more …'));
      for (const key of others) {
        const about = this.resolve(it.properties[key]).about;
        add.append(element('option', { value: key, title: about }, key.replaceAll('_', ' ')));
      }
      add.addEventListener('change', () => add.value && this.set([...path, add.value], this.named(add.value, it.properties[add.value], '')));
      table.append(add);
    }
    return table;
  }

  /** A value with its name and what it means. @param {Schema} schema @param {any} value @param {Path} path @param {string} name @param {boolean} optional */
  entry(schema, value, path, name, optional) {
    const { about } = this.resolve(schema);
    const label = element('span', { class: 'key', title: about }, name.replaceAll('_', ' '));
    const made = element('div', { class: 'field' }, label, this.control(schema, value, path, name));
    if (optional && value !== undefined) made.append(this.remover(path, name));
    return made;
  }

  /** @param {Path} path @param {string} name */
  remover(path, name) {
    const button = element('button', { class: 'remove', 'data-key': path.join('/'), title: `Remove ${name}`, 'aria-label': `Remove ${name}` }, '×');
    button.addEventListener('click', () => this.set(path, null));
    return button;
  }

  /** @param {Schema} it @param {any[]} value @param {Path} path @param {string} name */
  list(it, value, path, name) {
    const items = it.items ?? it.prefixItems?.[0] ?? {};
    const list = Array.isArray(value) ? value : [];
    const each = list.map((entry, nth) => {
      const at = [...path, String(nth)];
      const title = `${name} ${nth + 1}`;
      return element('div', { class: 'item' }, this.control(items, entry, at, title), this.remover(at, title));
    });
    const add = element('button', { class: 'add', 'data-path': [...path, '+'].join('/') }, `+ ${name.replace(/s$/, '').replaceAll('_', ' ')}`);
    add.addEventListener('click', () => this.set([...path, String(list.length)], this.example(items), `${name}: one more`));
    return element('div', { class: 'list' }, ...each, add);
  }

  /** Keys and values, such as Kafka's configuration. @param {Schema} it @param {any} value @param {Path} path @param {string} name */
  map(it, value, path, name) {
    const known = this.settingsFor(path);
    const rows = Object.entries(value).map(([key, setting]) => {
      const about = known.find(row => row.key === key);
      const at = [...path, key];
      const note = element('small', {}, about ? `${about.about}. Default: ${about.default || 'none'}` : '');
      const label = element('span', { class: 'key' }, visible(key));
      return element('div', { class: 'field' }, label, this.control(it.additionalProperties, setting, at, key), this.remover(at, key), note);
    });
    const add = element('input', { class: 'add', placeholder: '+ key', 'aria-label': `add a key to ${name}`, 'data-path': [...path, '+'].join('/'), spellcheck: 'false' });
    if (known.length) add.setAttribute('list', this.offer(known.map(({ key }) => key)));
    const addKey = () => {
      const key = add.value.trim();
      add.value = '';
      if (!key) return;
      const row = known.find(it => it.key === key);
      /** @type {any} */
      let first = row?.default ?? this.example(it.additionalProperties);
      if (/^-?\d+$/.test(String(first))) first = Number(first);
      // A key that the text has already keeps its value.
      if (path.reduce((at, step) => at?.[step], this.content)?.[key] === undefined) this.set([...path, key], first);
    };
    add.addEventListener('change', () => (document.activeElement === add ? addKey() : this.versions.onLeaving(addKey)));
    return element('div', { class: 'fields map' }, ...rows, add);
  }

  /** The keys that Kafka has for this part of the scenario. @param {Path} path */
  settingsFor(path) {
    const [last, above] = [path.at(-1) ?? '', path.at(-2) ?? ''];
    let of = last.replace('_config', '');
    if (last === 'config') of = path.includes('topics') ? 'topic' : above;
    if (above === 'node_config') of = last.replace(/-\d+$/, '');
    return this.catalogue.settings.filter(row => row.of === of);
  }
}
