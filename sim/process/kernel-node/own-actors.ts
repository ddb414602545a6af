/*
 * Installing a process's globals for every turn takes a tenth of a service's run, and only the program's own code needs
 * them. Most turns belong to Orrery's actors, which run that code only through the functions of a `stateMachine`. So those
 * functions ask for the globals themselves. Any other actor gets them in every turn.
 */
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import { isPlain } from '../../../runtime/schema/data.js';

type AnyFunction = (...args: unknown[]) => unknown;
type Fields = Readonly<Record<string, unknown>>;

/** Knows which actors of one process cannot run the program's code unannounced. */
export class OwnActors {
  /** Their definitions, and the machines whose functions announce themselves. */
  readonly #known = new WeakSet<object>();

  /** @param announce Called before each function of a `stateMachine`. */
  constructor(private readonly announce: () => void) {}

  has({ definition }: ActorSpec): boolean {
    return this.#known.has(definition);
  }

  /** Returns a copy of a package's exports that notes the actors which they make. */
  watch(exports: Fields): Fields {
    return mapFields(exports, (value, name) => {
      if (name === 'stateMachine') return this.#watchMachines(value as AnyFunction);
      if (name === 'raftMember' || name === 'membershipSpec') return this.#watchSpecs(value as AnyFunction);
      if (!isObject(value) || !('memberActors' in value)) return value;
      return mapFields(value, (member, key) =>
        key === 'memberActors' || key === 'storeActors' ? this.#watchSpecs(member as AnyFunction) : member,
      );
    });
  }

  /** An actor that Orrery makes from plain data and from a known machine has no other code of the program. */
  #watchSpecs(make: AnyFunction): AnyFunction {
    const known = this.#known;
    return function (this: unknown, ...args) {
      const made = Reflect.apply(make, this, args) as ActorSpec | ActorSpec[];
      if (args.every((given) => given === undefined || known.has(given as object) || isPlain(given)))
        for (const { definition } of [made].flat()) known.add(definition);
      return made;
    };
  }

  /** Commands and queries are announced at the machine's `apply` and `query`, because Raft changes a global around a command. */
  #watchMachines(make: AnyFunction): AnyFunction {
    return (definition) => {
      // A copy of an instance would lack its class's methods. Its members get the globals in every turn.
      if (!isObject(definition) || Object.getPrototypeOf(definition) !== Object.prototype) return make(definition);
      const machine = make(mapFields(definition, (value) => this.#announcing(value))) as Fields;
      this.#known.add(machine);
      return Object.assign(machine, {
        apply: this.#announcing(machine['apply']),
        query: this.#announcing(machine['query']),
      });
    };
  }

  /** Returns anything but a function as it is. */
  #announcing(value: unknown): unknown {
    if (typeof value !== 'function') return value;
    const { announce } = this;
    return function (this: unknown, ...args: unknown[]): unknown {
      announce();
      return Reflect.apply(value, this, args);
    };
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function mapFields(fields: Fields, change: (value: unknown, name: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(value, name)]));
}
