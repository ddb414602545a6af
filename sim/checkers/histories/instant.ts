const MINUTES_PER_DAY = 1440;
const DAYS_PER_400_YEARS = 146_097;
const RFC_3339 =
  /^(\d{4})(?:-(\d\d))?(?:-(\d\d))?(?:T(\d\d)(?::(\d\d))?(?::(\d\d))?(?:\.(\d+))?)?(?:Z|([-+])(\d\d):(\d\d))?$/;

/**
 * Normalises an RFC 3339 timestamp to UTC, so that equal instants give equal strings. Any other input is returned
 * unchanged. It does its own calendar arithmetic, because pure code cannot use `Date`.
 */
export function instantText(written: string): string {
  const match = RFC_3339.exec(written);
  if (match === null) return written;
  const [, year = '', month = '01', day = '01', hour = '00', minute = '00', second = '00', fraction = '', ...zone] =
    match;
  const [sign, offsetHours = '00', offsetMinutes = '00'] = zone;
  const offset = (Number(offsetHours) * 60 + Number(offsetMinutes)) * (sign === '-' ? -1 : 1);
  const days = dayNumber(Number(year), Number(month), Number(day));
  const minutes = days * MINUTES_PER_DAY + Number(hour) * 60 + Number(minute) - offset;
  const ofDay = ((minutes % MINUTES_PER_DAY) + MINUTES_PER_DAY) % MINUTES_PER_DAY;
  const clock = [Math.floor(ofDay / 60), ofDay % 60].map((part) => String(part).padStart(2, '0')).join(':');
  const digits = fraction.replace(/0+$/, '');
  return `${dateOfDay((minutes - ofDay) / MINUTES_PER_DAY)}T${clock}:${second}${digits === '' ? '' : `.${digits}`}Z`;
}

/** Days since 1 March of year 0. Years start in March here, so that a leap day is the last day of its year. */
function dayNumber(year: number, month: number, day: number): number {
  const marchYear = month > 2 ? year : year - 1;
  const leapDays = Math.floor(marchYear / 4) - Math.floor(marchYear / 100) + Math.floor(marchYear / 400);
  return marchYear * 365 + leapDays + daysBefore((month + 9) % 12) + day - 1;
}

/** The inverse of `dayNumber`, as `YYYY-MM-DD`. */
function dateOfDay(day: number): string {
  // Both loops start from an estimate that is too high.
  let marchYear = Math.floor((day * 400) / DAYS_PER_400_YEARS) + 1;
  while (dayNumber(marchYear, 3, 1) > day) marchYear--;
  const ofYear = day - dayNumber(marchYear, 3, 1);
  let sinceMarch = 11;
  while (daysBefore(sinceMarch) > ofYear) sinceMarch--;
  const month = ((sinceMarch + 2) % 12) + 1;
  const year = month > 2 ? marchYear : marchYear + 1;
  const padded = (part: number, digits: number): string => String(part).padStart(digits, '0');
  return `${padded(year, 4)}-${padded(month, 2)}-${padded(ofYear - daysBefore(sinceMarch) + 1, 2)}`;
}

/** The days from 1 March to the first day of `month`, where March is 0. Month lengths repeat every 5 months, or 153 days. */
function daysBefore(month: number): number {
  return Math.floor((153 * month + 2) / 5);
}
