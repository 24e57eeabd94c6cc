// The console in Chinese.

import { ofAccess } from "./chinese/access.js";
import { ofEvidence } from "./chinese/evidence.js";
import { ofFactor } from "./chinese/factor.js";
import { ofFirstDay } from "./chinese/first-day.js";
import { ofIdentities } from "./chinese/identities.js";
import { ofIncidents } from "./chinese/incidents.js";
import { ofLists } from "./chinese/lists.js";
import { ofModeration } from "./chinese/moderation.js";
import { ofNotices } from "./chinese/notices.js";
import { ofOfficers } from "./chinese/officers.js";
import { ofPages } from "./chinese/pages.js";
import { ofRequests } from "./chinese/requests.js";
import { ofResults } from "./chinese/results.js";
import { ofServer } from "./chinese/server.js";
import { ofSettings } from "./chinese/settings.js";
import { ofStaff } from "./chinese/staff.js";
import { ofTeam } from "./chinese/team.js";
import { ofTitles } from "./chinese/titles.js";

/** @type {Record<string, string>} */
export const chinese = {
  ...ofAccess,
  ...ofFactor,
  ...ofFirstDay,
  ...ofLists,
  ...ofIdentities,
  ...ofPages,
  ...ofServer,
  ...ofTitles,
  ...ofEvidence,
  ...ofIncidents,
  ...ofModeration,
  ...ofSettings,
  ...ofNotices,
  ...ofOfficers,
  ...ofRequests,
  ...ofResults,
  ...ofStaff,
  ...ofTeam,
};
