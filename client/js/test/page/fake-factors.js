// The fake client's answers about the second factor. The right code is 123456, and 000000 is one wrong code too many.

const CODES = Array.from({ length: 10 }, (_, place) => `abcd-efgh-jkmn-pqr${place}`);
const SQUARE = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 9"><path d="M1 1h3v3H1zM5 5h3v3H5z"/></svg>';
const SECRET = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP";

const error = (name, more) => Object.assign(new Error(name), { name, code: 1, ...more });

/** Undefined if the proof is right. @param {{ code?: string } | undefined} proof */
export function factorRefusal(proof) {
  if (proof?.code === "123456" || CODES.includes(proof?.code)) return undefined;
  const name = !proof ? "factor_required" : proof.code === "000000" ? "factor_locked" : "wrong_factor";
  return error(name, { factor: { code: true, recovery: true }, retryAfter: 900_000 });
}

export function factorAnswers() {
  const factors = { code: false, recovery_codes: 0, passkeys: [], may_add_passkey: true, available: true };
  const code = { secret: SECRET, uri: `otpauth://totp/alice?secret=${SECRET}` };
  return {
    get_factors: () => ({ factors }),
    prepare_factor: () => ({ setup: { code: { ...code, qr: `data:image/svg+xml;base64,${btoa(SQUARE)}` } } }),
    change_factors({ change, password, factor }) {
      if (password === "wrong") throw error("bad_credentials");
      if (factors.code && factorRefusal(factor)) throw factorRefusal(factor);
      if (change.add_code && change.add_code.code !== "123456") throw error("invalid_field");
      const isRemoved = change === "remove_code";
      Object.assign(factors, { code: !isRemoved, recovery_codes: isRemoved ? 0 : CODES.length });
      return { factors, recovery_codes: isRemoved ? undefined : CODES };
    },
  };
}
