/** Where `Temporal.Now` gets the time and the default time zone. */
export interface TemporalClock {
  wallMs(): number;
  timeZoneId(): string;
}

/**
 * Returns a `Temporal` that reads `clock`. Its classes are those of `original`, so `instanceof` holds on both sides.
 * Node can be built without Temporal, and then the result is undefined too.
 */
export function temporalOn(clock: TemporalClock, original: typeof Temporal | undefined): object | undefined {
  if (original === undefined) return undefined;
  const instant = (): Temporal.Instant => original.Instant.fromEpochMilliseconds(Math.floor(clock.wallMs()));
  const zoned = (zone: Temporal.TimeZoneLike = clock.timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(zone);
  const now: typeof Temporal.Now = {
    instant,
    timeZoneId: () => clock.timeZoneId(),
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
  return Object.create(Object.prototype, {
    ...Object.getOwnPropertyDescriptors(original),
    Now: { value: now, writable: true, configurable: true },
  }) as object;
}
