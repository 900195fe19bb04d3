/** How an app can be, the most urgent first, with the colour. */
const STATUSES = { unhealthy: "bad", waiting: "busy", deploying: "info", running: "good", suspended: "dim" };

/** Whether tasks wait for longer than it takes Mesos to make an offer. */
const isHeld = ({ delay, processedOffersSummary, since }) =>
  delay?.timeLeftSeconds > 0 || processedOffersSummary?.unusedOffersCount > 0 || Date.now() - new Date(since ?? NaN) > 10e3;

const statusOf = app => {
  const entry = state.queue.get(app.id);
  if (app.tasksUnhealthy > 0) return "unhealthy";
  if (entry && isHeld(entry)) return "waiting";
  if (app.deployments?.length) return "deploying";
  if (app.instances === 0) return "suspended";
  return (app.tasksRunning ?? 0) < app.instances ? "waiting" : "running";
};

/** What is wrong with offers that were not used. */
const REASONS = {
  UnfulfilledRole: () => "the resources are for another role",
  UnfulfilledConstraint: () => "the app's constraints are not met",
  NoCorrespondingReservationFound: () => "the app's reservation is missing",
  AgentMaintenance: () => "the agent is in maintenance",
  InsufficientCpus: app => `fewer than ${app.cpus} CPUs`,
  InsufficientMemory: app => `less than ${size(app.mem)} of memory`,
  InsufficientDisk: app => `less than ${size(app.disk)} of disk`,
  InsufficientGpus: app => `fewer than ${app.gpus} GPUs`,
  InsufficientPorts: () => "the ports are not free",
  DeclinedScarceResources: () => "its GPUs are kept for apps that need them",
};

/** Why an app waits: a heading, and sentences. */
const reasonsToWait = (app, { delay, processedOffersSummary: offers }) => {
  if (delay?.timeLeftSeconds > 0)
    return ["Delayed because tasks failed", [`The next task starts in ${delay.timeLeftSeconds} s.`]];
  if (offers?.waitingReason) return ["Waiting", [`${offers.waitingReason.replace(/^./, first => first.toUpperCase())}.`]];
  const reasons =
    [offers?.rejectSummaryLastOffers, offers?.rejectSummaryLaunchAttempt].find(reasons =>
      reasons?.some(reason => reason.declined > 0),
    ) ?? [];
  const total = Math.max(...reasons.map(reason => reason.processed));
  const sentences = reasons
    .filter(reason => reason.declined > 0)
    .map(({ reason, declined }) => `${declined} of ${plural(total, "recent offer")}: ${REASONS[reason]?.(app) ?? reason}.`);
  return ["Waiting for a matching offer", sentences.length ? sentences : ["Mesos has not offered enough resources yet."]];
};

const VERBS = {
  StartApplication: "Starting",
  ScaleApplication: "Scaling",
  RestartApplication: "Restarting",
  StopApplication: "Stopping",
};
/** What a deployment does now, such as "Restarting /shop/web". */
const deed = deployment => {
  const byVerb = Map.groupBy(deployment.currentActions ?? [], action => VERBS[action.action ?? action.type] ?? "Changing");
  const deeds = [...byVerb].map(([verb, actions]) => `${verb} ${listed(actions.map(action => action.app ?? action.pod))}`);
  return deeds.join("; ") || `Changing ${listed(deployment.affectedApps ?? [])}`;
};

/** The results of the readiness checks that keep a deployment waiting. */
const unreadyResults = deployment =>
  (deployment.currentActions ?? []).flatMap(action => action.readinessCheckResults ?? []).filter(result => !result.ready);
const describeUnready = ({ name, lastResponse }) =>
  `The readiness check ${name} ${lastResponse ? `got the status ${lastResponse.status}` : "has not received a response"}`;
