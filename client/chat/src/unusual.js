// Unusual acts in the account, as the user is asked about them.

/**
 * The questions, and the devices that they are about. A device is not asked about its own acts: a thief would say yes.
 * @param {{ request: (frame: any) => Promise<any> }} client
 * @returns {Promise<{ questions: any[], devices: any[] }>}
 */
export async function unusualActs(client) {
  const { questions } = await client.request({ type: "login_questions" });
  if (!questions.length) return { questions, devices: [] };
  const { devices } = await client.request({ type: "devices" });
  const own = devices.find((/** @type {any} */ one) => one.this)?.id;
  return { questions: questions.filter((/** @type {any} */ one) => !own || one.device !== own), devices };
}
