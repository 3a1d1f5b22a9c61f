// Settings of topics and brokers. They are typed and shown with units, where Kafka has only numbers.
import type { JSX } from "preact";

import { Fields, Notice } from "../components/Layout";
import { Text } from "../components/Text";
import * as format from "../lib/format";
import { ChangeButton, invalid, type Plan } from "./ChangeDialog";

const MILLISECONDS: Record<string, number | undefined> = { w: 604_800_000, d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 };
const isTime = (name: string): boolean => name.endsWith(".ms");
const isSize = (name: string): boolean => /\.(bytes|throttled\.rate|bytes\.per\.second)$/.test(name);

/** The value that brokers take: "7d" and "10G" become numbers, as in `synod`. May throw an ApiError. */
export function withoutUnit(name: string, typed: string): string {
  const value = typed.trim();
  if (!/[a-z]$/i.test(value) || !(isTime(name) || isSize(name))) return value;
  if (isSize(name)) {
    const [, digits, prefix] = /^(\d+) ?([KMGT])(?:iB)?$/i.exec(value) ?? [];
    if (!digits || !prefix) throw invalid(`${name}: give bytes, or a whole number with K, M, G or T (powers of 1,024), not “${value}”.`);
    return String(BigInt(digits) * 1024n ** BigInt("KMGT".indexOf(prefix.toUpperCase()) + 1));
  }
  if (!/^(\d+ ?(ms|[wdhms]) ?)+$/.test(value)) throw invalid(`${name}: give milliseconds, or a duration such as 90s, 15m, 12h or 7d, not “${value}”.`);
  return String([...value.matchAll(/(\d+) ?(ms|[wdhms])/g)].reduce((sum, [, count = "", unit = ""]) => sum + BigInt(count) * BigInt(MILLISECONDS[unit] ?? 0), 0n));
}

export function SettingValue({ name, value, noEffect }: { name: string; value: string | null; noEffect?: string | undefined }): JSX.Element {
  const number = /^\d{4,15}$/.test(value ?? "") ? Number(value) : undefined;
  const meaning = number === undefined ? undefined : isTime(name) ? format.duration(number) : isSize(name) ? format.bytes(number) : undefined;
  return <><code><Text value={value ?? "–"} /></code>{meaning && <span class="muted"> ({meaning})</span>}{noEffect && <span class="muted"> No effect: <Text value={noEffect} /></span>}</>;
}

/** Whether the change lets brokers delete records that they keep now. */
function deletesMore(name: string, now: string | null, next: string | null): boolean {
  if (name.endsWith("cleanup.policy")) return next !== now;
  if (!/^(log\.)?retention\./.test(name)) return false;
  return next === null || (Number(next) >= 0 && !(Number(now) >= 0 && Number(now) <= Number(next)));
}

interface Props {
  name: string;
  value: string | null;
  /** For the confirmation, such as ["Topic", "orders"]. */
  owner: [string, string];
  /** The label of the box that removes it, if it can be removed. */
  removal?: string;
  /** Labels a box that applies the change more widely. */
  wider?: string;
  save: (body: string, wider: boolean) => Promise<void>;
}

export function EditSetting({ name, value: now, owner, removal, wider, save }: Props): JSX.Element {
  const plan = (field: (name: string) => string): Plan => {
    const value = field("default") ? null : withoutUnit(name, field("value"));
    const shown = value === null ? "removed" : /\.(password|key)$/.test(name) ? "hidden" : <SettingValue name={name} value={value} />;
    return {
      action: "Save",
      summary: (
        <>
          <Fields items={[
            [owner[0], field("wider") ? "all" : <code key="owner"><Text value={owner[1]} /></code>],
            ["Setting", <code key="name"><Text value={name} /></code>],
            ["Now", <SettingValue key="now" name={name} value={now} />],
            ["New", shown],
          ]} />
          {deletesMore(name, now, value) && <Notice tone="warning">This change can delete records that are kept now. That cannot be undone.</Notice>}
        </>
      ),
      apply: () => save(JSON.stringify({ [name]: value }), field("wider") !== ""),
    };
  };
  const hint = isTime(name) ? ", in milliseconds or with a unit such as 12h or 7d" : isSize(name) ? ", in bytes or with a unit such as 500M or 10G" : "";
  return (
    <ChangeButton label="Edit" title={`Edit ${name}`} plan={plan}>
      <label>Value{hint}<input name="value" spellcheck={false} autocapitalize="off" defaultValue={now ?? ""} /></label>
      {wider && <label class="check"><input name="wider" type="checkbox" /> {wider}</label>}
      {removal && <label class="check"><input name="default" type="checkbox" /> {removal}</label>}
    </ChangeButton>
  );
}
