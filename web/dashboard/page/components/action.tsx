import { X, type LucideIcon } from 'lucide-preact';
import { createContext, type ComponentChildren, type VNode } from 'preact';
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useCaller } from '../api/queries.js';
import { Notice } from './layout.js';
import { Reason } from './run-id.js';

const TOAST_MS = 8_000;
/** Longer than the time between the clicks of a slow double click. */
const SETTLE_MS = 1_000;

/** The result of an action. An error stays on the page until it is dismissed. */
export type Outcome = { readonly message: ComponentChildren; readonly href?: string; readonly isError?: boolean };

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
    // The timer can fire after a newer outcome has been set, because effects are cleaned up only after a paint.
    const timer = setTimeout(() => setOutcome((shown) => (shown === outcome ? undefined : shown)), TOAST_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  return (
    <ShowOutcome.Provider value={setOutcome}>
      {children}
      <div role="status">
        {outcome && (
          <div class={`toast ${outcome.isError ? 'error' : ''}`}>
            <div>{outcome.message}</div>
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
  /** Sends the request. `closed` aborts if the user closes the dialog or leaves the view meanwhile. */
  readonly perform: (form: FormData, closed: AbortSignal) => Promise<Outcome>;
};

/** True for a moment after `value` has changed. */
function useHasJustChanged(value: string): boolean {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled !== value;
}

/** A button that changes the cluster. It is shown only to operators. */
export function Action(props: ActionProps): VNode | null {
  const { label, subject, icon: Icon, dialog, perform } = props;
  const showOutcome = useContext(ShowOutcome);
  const [isOpen, setOpen] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [sent, setSent] = useState(0);
  // A click that closely follows a change was meant for the button as it was: Pause has become Resume meanwhile.
  const isSettling = useHasJustChanged(`${label} ${subject} ${sent}`);
  if (!useCaller().mayChange) return null;
  /** Resolves with an error message if the dialog is still open to show it. */
  const send = async (form: FormData, closed: AbortSignal): Promise<string> => {
    setBusy(true);
    try {
      showOutcome(await perform(form, closed));
      setOpen(false);
    } catch (thrown) {
      const { message } = thrown as Error;
      if (!closed.aborted) return message;
      showOutcome({ message, isError: true });
    } finally {
      setBusy(false);
      setSent(sent + 1);
    }
    return '';
  };
  const isLocked = isBusy || (dialog === undefined && isSettling);
  const click = (event: MouseEvent): void => {
    if (isLocked || isRepeated(event)) return;
    if (dialog === undefined) void send(new FormData(), AbortSignal.abort());
    else setOpen(true);
  };
  return (
    <>
      <button
        type="button"
        aria-label={subject && `${label}: ${subject}`}
        aria-busy={isBusy}
        aria-disabled={isLocked}
        onClick={click}
      >
        <Icon />
        {label}
      </button>
      {isOpen && <Confirmation {...props} {...{ isBusy, send }} onClose={() => setOpen(false)} />}
    </>
  );
}

/** Whether a click is the second of a double click. */
function isRepeated({ detail }: MouseEvent): boolean {
  return detail > 1;
}

type ConfirmationProps = ActionProps & {
  readonly isBusy: boolean;
  readonly send: (form: FormData, closed: AbortSignal) => Promise<string>;
  readonly onClose: () => void;
};

function Confirmation(props: ConfirmationProps): VNode {
  const { label, dialog = label, isDangerous = false, children, isBusy, send, onClose } = props;
  const [isRefused, setRefused] = useState(false);
  const [error, setError] = useState('');
  const [open] = useState(() => new AbortController());
  useLayoutEffect(() => () => open.abort(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (!isBusy) void send(new FormData(event.currentTarget as HTMLFormElement), open.signal).then(setError);
  };
  return (
    <Dialog title={dialog} onClose={onClose}>
      <form onSubmit={submit}>
        <SetRefused.Provider value={setRefused}>{children}</SetRefused.Provider>
        {error && (
          <Notice tone="danger">
            <Reason text={error} />
          </Notice>
        )}
        <div class="buttons">
          <button type="button" onClick={onClose}>
            Close
          </button>
          <button
            type="submit"
            class={isDangerous ? 'danger' : 'primary'}
            disabled={isRefused}
            aria-busy={isBusy}
            onClick={(event) => isRepeated(event) && event.preventDefault()}
          >
            {label}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
