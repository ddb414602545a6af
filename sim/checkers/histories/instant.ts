const MINUTES_PER_DAY = 1440;
const DAYS_PER_400_YEARS = 146_097;
const WRITTEN =
  /^(\d{4})(?:-(\d\d))?(?:-(\d\d))?(?:T(\d\d)(?::(\d\d))?(?::(\d\d))?(?:\.(\d+))?)?(?:Z|([-+])(\d\d):(\d\d))?$/;

/**
 * Normalises an RFC 3339 timestamp to UTC, so that equal instants give equal strings. Any other input is returned
 * unchanged.
 */
export function instantText(written: string): string {
  const match = WRITTEN.exec(written);
  if (match === null) return written;
  const [, year = '', month = '01', day = '01', hour = '00', minute = '00', second = '00', fraction = ''] = match;
  const [sign, offsetHours = '00', offsetMinutes = '00'] = match.slice(8);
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

function dateOfDay(day: number): string {
  let year = Math.floor((day * 400) / DAYS_PER_400_YEARS) + 1;
  while (dayNumber(year, 3, 1) > day) year--;
  const ofYear = day - dayNumber(year, 3, 1);
  let month = 11;
  while (daysBefore(month) > ofYear) month--;
  const date = [month < 10 ? month + 3 : month - 9, ofYear - daysBefore(month) + 1];
  return [
    String(month < 10 ? year : year + 1).padStart(4, '0'),
    ...date.map((part) => String(part).padStart(2, '0')),
  ].join('-');
}

/** The number of days from 1 March to the first day of `month`, where March is month 0. */
function daysBefore(month: number): number {
  return Math.floor((153 * month + 2) / 5);
}
