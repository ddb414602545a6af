/** Leaves room in an id for a number, and for the suffix of the task's failure notification. */
const NAME_LENGTH = 44;

/** Commands that only prepare or guard the job's real program. */
const GUARD = /^(\[\[?|test|cd|\.|source|export|set|command|which|sleep|umask|fi|\}|)$/;
/** Keywords, wrappers, interpreters, options, numbers and assignments that can precede the job's real program. */
const PRELUDE =
  /^(if|then|else|!|\{|exec|env|nice|ionice|nohup|sudo|timeout|flock|chronic|(ba|da|z)?sh|php|perl|python[\d.]*|node|ruby|-.*|\d+[smh]?|\w+=.*|.*\.lock)$/;

/** Names tasks after their programs, so that an id stays the same when other lines are added or removed. */
export class TaskIds {
  readonly #taken = new Set<string>();

  constructor(private readonly prefix: string) {}

  next(command: string): string {
    const words = new Set([this.prefix, programOf(command)].map(slugOf).filter((word) => word !== ''));
    const name = [...words].join('-').slice(0, NAME_LENGTH) || 'job';
    let id = name;
    for (let number = 2; this.#taken.has(id); number++) id = `${name}-${number}`;
    this.#taken.add(id);
    return id;
  }
}

function programOf(command: string): string {
  const programs = command.split(/&&|[;|]/).map((part) => {
    const names = part.split(/\s+/).map((word) => (word.includes('=') ? word : word.slice(word.lastIndexOf('/') + 1)));
    return names.find((name) => name !== '' && !PRELUDE.test(name)) ?? '';
  });
  return programs.find((name) => !GUARD.test(name))?.replace(/\.(sh|php|pl|py|[cm]?js|rb)\b/, '') ?? '';
}

function slugOf(text: string): string {
  return text.match(/[A-Za-z0-9]+/g)?.join('-') ?? '';
}
