// A change on the brokers: a button, a form, and a confirmation that says what will be sent.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { Dialog } from "../components/Dialog";
import { ErrorNotice } from "../components/Loaded";
import { ApiError } from "../lib/api";
import { useCluster } from "../lib/cluster";

export interface Plan {
  summary: ComponentChildren;
  /** The label of the button that confirms. */
  action: string;
  danger?: boolean;
  apply: () => Promise<void>;
}

interface Props {
  title: string;
  /** May throw an ApiError, which the form shows. */
  plan: (field: (name: string) => string) => Plan | Promise<Plan>;
  /** The form's fields. */
  children: ComponentChildren;
}

export function invalid(message: string): ApiError {
  return new ApiError("BadArguments", message);
}

/** Lines of NAME=VALUE. */
export function parsePairs(text: string): [name: string, value: string][] {
  return text.split("\n").filter((line) => line.trim() !== "").map((line) => {
    const equals = line.indexOf("=");
    if (equals < 1) throw invalid(`Write “${line}” as NAME=VALUE.`);
    return [line.slice(0, equals).trim(), line.slice(equals + 1)];
  });
}

function Steps({ title, plan, children, onClose }: Props & { onClose: () => void }): JSX.Element {
  const { caller } = useCluster();
  const [planned, setPlanned] = useState<Plan>();
  const review = async (form: FormData): Promise<void> => { setPlanned(await plan((name) => (form.get(name) as string | null) ?? "")); };
  return (
    <>
      <Dialog title={title} action="Review" onSubmit={review} onClose={onClose}>
        {!caller?.administrator && <ErrorNotice error={new ApiError("Unauthenticated", "Only an administrator may make changes on the brokers.")} />}
        {children}
      </Dialog>
      {planned && (
        <Dialog title="Confirm the change" wide danger={planned.danger} action={planned.action} onSubmit={() => planned.apply().then(onClose)} onClose={() => { setPlanned(undefined); }}>
          {planned.summary}
        </Dialog>
      )}
    </>
  );
}

/** Whether this server makes changes on the brokers. */
export function useKafkaChanges(): boolean {
  const { canWrite, caller } = useCluster();
  return canWrite && caller?.kafka_changes === true;
}

export function ChangeButton({ label, ...props }: Props & { label?: string }): JSX.Element | null {
  const offered = useKafkaChanges();
  const [open, setOpen] = useState(false);
  if (!offered) return null;
  return (
    <>
      <button type="button" aria-label={props.title} onClick={() => { setOpen(true); }}>{label ?? props.title}</button>
      {open && <Steps {...props} onClose={() => { setOpen(false); }} />}
    </>
  );
}
