import { createRequire } from 'node:module';
import type { ResourceLimits } from 'node:worker_threads';
import type * as Library from 'piscina';
import type { Piscina } from 'piscina';
import { ThreadHeapLimit } from '../../../runtime/node/heap/heap-limits.js';
import { performance } from '../../../runtime/node/real-time.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { findPackageFile, missingFilesMessage } from '../../packaging/package-files.js';
import type { NodePart } from '../../lifecycle/node-part.js';
import { plainText, retryLater, type Reply } from '../route.js';
import { definitionsIn, tooLargeToRead, type Sent } from './worker.js';

/** Documents up to this length are parsed on the main thread, which takes tens of milliseconds at worst. */
const MAX_INLINE_LENGTH = 4_096;
const TIMEOUT_MS = 15_000;
/** The parser refuses a document that needs more than three quarters of this, so the heap limit is only a backstop. */
const HEAP_MB = 256;
const IDLE_MS = 30_000;
const WORKER = 'dist/service/http/definitions/worker-entry.cjs';

/**
 * Parses the task definitions in requests. A megabyte of pathological YAML can take seconds and gigabytes to parse, and
 * a leader that blocks for a second loses leadership. Long documents are therefore parsed one at a time, in a thread
 * with time and memory limits.
 */
export class DefinitionsReader implements NodePart {
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #pool: Piscina | undefined;

  constructor(private readonly timeoutMs = TIMEOUT_MS) {}

  /** Resolves with the tasks, or with an error response. */
  async read({ body, type, mayBeEmpty = false }: Sent): Promise<readonly TaskDefinition[] | Reply> {
    const sent = { body, type, mayBeEmpty };
    if (body.length <= MAX_INLINE_LENGTH) return definitionsIn(sent);
    const sinceMs = performance.now();
    const reading = this.#last.then(() =>
      performance.now() - sinceMs > this.timeoutMs
        ? retryLater(503, 'this node is busy parsing other large definitions')
        : this.#readInThread(sent),
    );
    this.#last = reading.catch(() => undefined);
    return reading;
  }

  async #readInThread(sent: Sent): Promise<readonly TaskDefinition[] | Reply> {
    if (this.#isClosed) return retryLater(503, 'this node is stopping');
    const workerUrl = findPackageFile(WORKER);
    if (workerUrl === undefined) {
      return plainText(501, missingFilesMessage(`reading definitions of more than ${MAX_INLINE_LENGTH} characters`));
    }
    // The pool starts its thread on demand, during `run`.
    const { resourceLimits, release } = new ThreadHeapLimit(HEAP_MB);
    const signal = AbortSignal.timeout(this.timeoutMs);
    try {
      this.#pool ??= startPool(workerUrl, resourceLimits);
      return await this.#pool.run(sent, { signal });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY') return tooLargeToRead(HEAP_MB);
      if (this.#isClosed) return retryLater(503, 'this node is stopping');
      if (!signal.aborted) throw error;
      // A timeout does not prove that the request is too large: the node may be overloaded or paused.
      const seconds = Math.ceil(this.timeoutMs / 1000);
      const reason = `this node could not parse the definitions within ${seconds} s (if that repeats, send fewer at a time)`;
      return retryLater(503, reason, seconds);
    } finally {
      release();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#pool?.destroy();
  }
}

function startPool(workerUrl: URL, resourceLimits: ResourceLimits): Piscina {
  // Piscina starts its threads from its own files, so it cannot be bundled.
  const { Piscina } = createRequire(workerUrl)('piscina') as typeof Library;
  const pool = new Piscina({
    filename: workerUrl.href,
    minThreads: 0,
    maxThreads: 1,
    idleTimeout: IDLE_MS,
    resourceLimits,
  });
  // Ignore the error of an idle thread. The pool starts a new thread for the next document.
  return pool.on('error', () => undefined);
}
