import { X, type LucideIcon } from 'lucide-preact';
import { createContext, type ComponentChildren, type VNode } from 'preact';
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useCaller } from '../api/queries.js';
import { Notice } from './layout.js';

const TOAST_MS = 8_000;

/** The result of an action. An error stays on the page until it is dismissed. */
export type Outcome = { readonly message: string; readonly href?: string; readonly isError?: boolean };

const ShowOutcome = createContext<(outcome: Outcome) => void>(() => undefined);

const SetRefused = createContext<(isRefused: boolean) => void>(() => undefined);

/** Lets the content of an action's dialog disable the button that confirms it. */
export function useRefusal(isRefused: boolean): void {
  const setRefused = useContext(SetRefused);
  useLayoutEffect(() => setRefused(isRefused), [isRefused]);
}

export function Toasts({ children }: { readonly children: ComponentChildren }): VNode {
  const [outcome, setOutcome] = useState<Outcome>();
  useEffect(() => {
    if (outcome === undefined || outcome.isError === true) return undefined;
    const timer = setTimeout(() => setOutcome(undefined), TOAST_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  return (
    <ShowOutcome.Provider value={setOutcome}>
      {children}
      <div role="status">
        {outcome && (
          <div class={`toast ${outcome.isError ? 'error' : ''}`}>
            <span>{outcome.message}</span>
            {outcome.href && <a href={outcome.href}>View run</a>}
            <button type="button" class="icon" aria-label="Dismiss" onClick={() => setOutcome(undefined)}>
              <X />
            </button>
          </div>
        )}
      </div>
    </ShowOutcome.Provider>
  );
}

type DialogProps = { readonly title: string; readonly onClose: () => void; readonly children: ComponentChildren };

export function Dialog({ title, onClose, children }: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    // Closing the dialog before it is removed returns the focus to the button that opened it.
    return () => element.close();
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

type ActionProps = {
  readonly label: string;
  /** Tells apart buttons with the same label, for screen readers. */
  readonly subject?: string;
  readonly icon: LucideIcon;
  readonly isDangerous?: boolean;
  /** If set, the button opens a dialog with this title. The children are its text and form fields. */
  readonly dialog?: string;
  readonly children?: ComponentChildren;
  /** Sends the request. `submission` is an idempotency key, which stays the same until the action has succeeded. */
  readonly perform: (submission: string, form: FormData) => Promise<Outcome>;
};

/** A button that changes the cluster. It is shown only to operators. */
export function Action(props: ActionProps): VNode | null {
  const { label, subject, icon: Icon, isDangerous = false, dialog, children, perform } = props;
  const showOutcome = useContext(ShowOutcome);
  const [isOpen, setOpen] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [isRefused, setRefused] = useState(false);
  const [error, setError] = useState('');
  const submission = useRef('');
  if (!useCaller().mayChange) return null;
  const close = (): void => {
    setOpen(false);
    setError('');
  };
  const send = async (form?: HTMLFormElement): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    try {
      showOutcome(await perform((submission.current ||= randomKey()), new FormData(form)));
      submission.current = '';
      close();
    } catch (thrown) {
      const { message } = thrown as Error;
      if (form?.isConnected) setError(message);
      else showOutcome({ message, isError: true });
    } finally {
      setBusy(false);
    }
  };
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    void send(event.currentTarget as HTMLFormElement);
  };
  return (
    <>
      <button
        type="button"
        aria-label={subject && `${label}: ${subject}`}
        aria-busy={isBusy}
        onClick={() => (dialog === undefined ? void send() : setOpen(true))}
      >
        <Icon />
        {label}
      </button>
      {isOpen && (
        <Dialog title={dialog ?? label} onClose={close}>
          <form onSubmit={submit}>
            <SetRefused.Provider value={setRefused}>{children}</SetRefused.Provider>
            {error && <Notice tone="danger">{error}</Notice>}
            <div class="buttons">
              <button type="button" onClick={close}>
                Close
              </button>
              <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isRefused} aria-busy={isBusy}>
                {label}
              </button>
            </div>
          </form>
        </Dialog>
      )}
    </>
  );
}

/** `crypto.randomUUID` is not available on pages that are served over plain HTTP. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(8)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}
