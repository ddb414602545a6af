/* The text of an error is logged and stored, and libraries often repeat a credential in it. */

/** What follows the scheme of a URL. The `file:` URLs of a stack trace end in a line number, which must stay. */
const AFTER_SCHEME = /(?<!file):\/\/[^\s"<>]+/g;
/** A URL's user and password. The second form is a password with an unescaped "/" or "?": it stands where a port would. */
const USER_INFO = /^:\/\/(?:[^/?]*|[^/?:[]*:(?!\d+[/?#])[^@]*)@/;
/** The value of an `authorization` header. Its length and its digit or capital set it apart from an English word. */
const AUTHORIZATION = /\b(Bearer|Basic) (?=[\w.~+/-]{12})(?![A-Z]?[a-z-]+(?![\w+/=]))[\w.~+/-]+=*/g;
/** A password in a connection string, a command line or an environment variable. */
const ASSIGNED_PASSWORD = /(password=)(?:'[^']*'|"[^"]*"|[^\s;&'"]+)/gi;
/** A credential among the fields that `util.inspect` prints. */
const INSPECTED_SECRET =
  /((?:authorization|cookie|pass(?:word|phrase)?|secret|token|auth|(?:api|access|private)[-_]?key)'?:\s+)(['"`])(?:\\.|(?!\2)[^\\])*\2/gi;

/** Removes the user and password of each URL in a string, and by default its query and fragment. */
export function withoutUrlSecrets(text: string, keepsQuery = false): string {
  return text.replace(AFTER_SCHEME, (url) => {
    const anonymous = url.replace(USER_INFO, '://');
    return keepsQuery ? anonymous : anonymous.replace(/[?#].*/s, '');
  });
}

/** Removes the credentials that can be recognised in a failure reason. Call it before the text is shortened. */
export function withoutSecrets(text: string): string {
  return withoutUrlSecrets(text).replace(AUTHORIZATION, '$1 ***').replace(ASSIGNED_PASSWORD, '$1***');
}

/** Masks the credentials in the output of `util.inspect`. A thrown object can be a whole request. */
export function withoutSecretFields(inspected: string): string {
  return inspected.replace(INSPECTED_SECRET, "$1'***'");
}
