package io.skep.simulation.invariants;

import io.skep.control.model.CommandException;
import io.skep.manager.leader.CommittedResult;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogEntry;
import io.skep.wire.LogTransaction;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.RequestOutcome;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Checks that each command is executed exactly once and as requested, and that its outcome is remembered. */
public final class RequestRules {
    /** The number of command results that every manager must cache. */
    public static final int REMEMBERED = 4096;

    private static final String RULE = "exactly-once requests";
    private static final String EFFECT = "command effects";

    private static final Pattern CONFLICT = Pattern.compile("dependency cycle|in use by|not found|overlaps with");

    private static final Pattern PORT_CONFLICT =
            Pattern.compile("port '(\\d+)' is already in use by service '([^']+)'");

    private record RecordedOutcome(String requestId, int number, long version, CommandResult result) {}

    private final ViolationRecorder verdict;
    private final Map<String, Command> asked = new HashMap<>();
    /** Every port that any request has asked for, by service name. */
    private final Map<String, Set<PortConfig>> requestedPorts = new HashMap<>();

    private final Map<String, RecordedOutcome> byId = new HashMap<>();
    private final List<RecordedOutcome> inOrder = new ArrayList<>();

    /** Requests executed so long ago that a retry may be treated as a new request. */
    private final Set<String> forgotten = new HashSet<>();

    RequestRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    public void onRequest(Command command) {
        asked.put(command.getRequestId(), command);
        ServiceSpec spec = requestedSpec(command);
        if (spec.hasAnnotations()) {
            requestedPorts
                    .computeIfAbsent(spec.getAnnotations().getName(), name -> new HashSet<>())
                    .addAll(spec.getEndpoint().getPortsList());
        }
    }

    public boolean isExecuted(String requestId) {
        return byId.containsKey(requestId);
    }

    /** Checks an entry, and returns the clients' commands that it executed. */
    List<Command> committed(LogEntry entry, CommittedChange change) {
        Map<String, List<Command>> byObject = new LinkedHashMap<>();
        for (LogTransaction transaction : entry.getTransactionsList()) {
            for (RequestOutcome outcome : transaction.getOutcomesList()) {
                note(outcome, change.after().version());
                Command command = asked.get(outcome.getRequestId());
                if (command != null) {
                    byObject.computeIfAbsent(idOf(outcome.getResult()), id -> new ArrayList<>())
                            .add(command);
                }
            }
        }
        byObject.forEach((id, commands) -> checkEffect(change, id, commands));
        change.forEachService((service, tasks) -> {
            Service before = change.before().services().get(service.getId());
            boolean same = before != null && before.getSpec().equals(service.getSpec());
            if (!same
                    && !byObject.containsKey(service.getId())
                    && !change.rolledBack(service)
                    && !RotationRules.rotates(change, service)) {
                throw verdict.violation(EFFECT, TaskPredicates.name(service) + " changed without a committed command");
            }
        });
        return byObject.values().stream().flatMap(List::stream).toList();
    }

    private void note(RequestOutcome outcome, long version) {
        String id = outcome.getRequestId();
        RecordedOutcome now = new RecordedOutcome(id, inOrder.size(), version, outcome.getResult());
        RecordedOutcome before = byId.put(id, now);
        if (before != null && now.number() - before.number() <= REMEMBERED) {
            throw verdict.violation(
                    RULE,
                    "request " + id + " was executed in version " + before.version() + " and again in version "
                            + version);
        }
        inOrder.add(now);
        if (inOrder.size() > REMEMBERED) {
            forgotten.add(inOrder.get(now.number() - REMEMBERED).requestId());
        }
    }

    private static String idOf(CommandResult result) {
        return switch (result.getKindCase()) {
            case SERVICE -> result.getService().getId();
            case NODE -> result.getNode().getId();
            case NETWORK -> result.getNetwork().getId();
            case CLUSTER -> result.getCluster().getId();
            case SECRET -> result.getSecret().getId();
            case CONFIG -> result.getConfig().getId();
            default -> result.getId();
        };
    }

    /** Checks the commands of one step that concern one object. */
    private void checkEffect(CommittedChange change, String id, List<Command> commands) {
        long updates = commands.stream()
                .filter(each -> each.hasUpdateService() || each.hasUpdateNode() || each.hasUpdateCluster())
                .count();
        Command last = commands.getLast();
        if (updates > 1 || !(commands.size() == 1 ? hasEffect(change, id, last) : isGone(change.after(), id, last))) {
            throw verdict.violation(
                    EFFECT,
                    "request " + last.getRequestId() + " (" + last.getKindCase()
                            + ") was stale or had the wrong effect");
        }
    }

    private static boolean hasEffect(CommittedChange change, String id, Command command) {
        ClusterState before = change.before();
        ClusterState after = change.after();
        Service service = after.services().get(id);
        if (service != null && RotationRules.rotates(change, service)) {
            // The spec of the command was changed again within the step.
            return true;
        }
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> {
                Service made = after.services().get(id);
                yield made != null
                        && made.getSpec().equals(command.getCreateService().getSpec());
            }
            case UPDATE_SERVICE ->
                isUpdated(before.services().get(id), after.services().get(id), command.getUpdateService());
            case UPDATE_NODE -> {
                Node was = before.nodes().get(id);
                Node is = after.nodes().get(id);
                yield was != null
                        && is != null
                        && was.getMeta()
                                .getVersion()
                                .equals(command.getUpdateNode().getNodeVersion())
                        && is.getSpec().equals(command.getUpdateNode().getSpec());
            }
            case UPDATE_CLUSTER -> {
                Cluster was = Objects.requireNonNull(before.cluster());
                Cluster is = Objects.requireNonNull(after.cluster());
                yield was.getMeta()
                                .getVersion()
                                .equals(command.getUpdateCluster().getClusterVersion())
                        && is.getSpec()
                                .getOrchestration()
                                .equals(command.getUpdateCluster().getSpec().getOrchestration());
            }
            case REMOVE_NODE ->
                isGone(after, id, command)
                        && Objects.requireNonNull(after.cluster()).containsBlacklistedCertificates(id);
            case CREATE_NETWORK -> after.networks().get(id) != null;
            case CREATE_SECRET -> after.secrets().get(id) != null;
            case CREATE_CONFIG -> after.configs().get(id) != null;
            default -> isGone(after, id, command);
        };
    }

    /** Returns false if the command removes an object that is still there. */
    private static boolean isGone(ClusterState state, String id, Command command) {
        return switch (command.getKindCase()) {
            case REMOVE_SERVICE, REMOVE_NODE, REMOVE_NETWORK, REMOVE_SECRET, REMOVE_CONFIG, DETACH_NETWORK ->
                Kind.ALL.stream().allMatch(kind -> state.table(kind).get(id) == null);
            default -> true;
        };
    }

    private static boolean isUpdated(@Nullable Service was, @Nullable Service is, UpdateServiceRequest request) {
        if (was == null || is == null || !was.getMeta().getVersion().equals(request.getServiceVersion())) {
            return false;
        }
        boolean back = request.getRollback() == UpdateServiceRequest.Rollback.PREVIOUS;
        if (!is.hasPreviousSpec()) {
            // The update failed at once, and was rolled back.
            return is.getSpec().equals(was.getSpec());
        }
        return is.getSpec().equals(back ? was.getPreviousSpec() : request.getSpec())
                && is.getPreviousSpec().equals(was.getSpec())
                && is.getPreviousSpecVersion().equals(was.getSpecVersion())
                && !is.getSpecVersion().equals(was.getSpecVersion());
    }

    /** Checks that a manager's state caches the latest command results up to its version, and evicts old ones. */
    void requireRemembered(String manager, ClusterState state) {
        int end = inOrder.size();
        while (end > 0 && inOrder.get(end - 1).version() > state.version()) {
            end--;
        }
        for (RecordedOutcome each : inOrder.subList(Math.max(0, end - REMEMBERED), end)) {
            if (!each.result().equals(state.commandResult(each.requestId()))) {
                throw verdict.violation(RULE, manager + " lost the outcome of request " + each.requestId());
            }
        }
        if (end > REMEMBERED) {
            RecordedOutcome old = inOrder.get(end - REMEMBERED - 1);
            if (old.equals(byId.get(old.requestId())) && state.commandResult(old.requestId()) != null) {
                throw verdict.violation("no leaks", manager + " retains more than " + REMEMBERED + " request outcomes");
            }
        }
    }

    /** Checks a success response against the committed history. */
    public void acknowledged(String manager, String requestId, CommittedResult executed) {
        RecordedOutcome known = byId.get(requestId);
        if (known == null) {
            throw verdict.violation(
                    RULE,
                    manager + " acknowledged request " + requestId + " of version " + executed.version()
                            + ", which is not committed");
        }
        if (forgotten.contains(requestId)) {
            return;
        }
        if (known.version() > executed.version()) {
            throw verdict.violation(
                    RULE,
                    manager + " acknowledged request " + requestId + " at version " + executed.version()
                            + ", but it committed at " + known.version());
        }
        if (!idOf(known.result()).equals(idOf(executed.result()))) {
            throw verdict.violation(
                    RULE,
                    manager + " responded to request " + requestId + " with a different result than was committed");
        }
    }

    /** Clients send only well-formed commands, so a rejection must be caused by another object. */
    public void requireReason(String requestId, CommandException refusal) {
        Command command = asked.get(requestId);
        boolean malformed = refusal.code() == CommandException.Code.UNIMPLEMENTED
                || (refusal.code() == CommandException.Code.INVALID_ARGUMENT
                        && !CONFLICT.matcher(refusal.text()).find());
        boolean withItself = command != null
                && command.hasUpdateService()
                && refusal.text().contains("(" + command.getUpdateService().getServiceId() + ")");
        if (malformed || withItself || (command != null && isFalsePortConflict(command, refusal.text()))) {
            throw verdict.violation(EFFECT, "valid request " + requestId + " was rejected: " + refusal.text());
        }
    }

    /** Checks that a rejected request was not executed. */
    public void refused(String manager, String requestId) {
        RecordedOutcome known = byId.get(requestId);
        if (known != null && !forgotten.contains(requestId)) {
            throw verdict.violation(
                    RULE,
                    manager + " rejected request " + requestId + ", which was executed in version " + known.version());
        }
    }

    private static ServiceSpec requestedSpec(Command command) {
        return command.hasCreateService()
                ? command.getCreateService().getSpec()
                : command.getUpdateService().getSpec();
    }

    /**
     * Returns whether an error blames a service that never asked for a conflicting port. Host ports do not conflict.
     */
    private boolean isFalsePortConflict(Command command, String error) {
        Matcher conflict = PORT_CONFLICT.matcher(error);
        if (!conflict.find()) {
            return false;
        }
        int number = Integer.parseInt(conflict.group(1));
        // A rollback carries no spec, so any port of any service may be the one that it restores.
        Collection<PortConfig> ours = command.getUpdateService().getRollback() == UpdateServiceRequest.Rollback.PREVIOUS
                ? requestedPorts.values().stream().flatMap(Set::stream).toList()
                : requestedSpec(command).getEndpoint().getPortsList();
        for (PortConfig theirs : requestedPorts.getOrDefault(conflict.group(2), Set.of())) {
            for (PortConfig port : ours) {
                if (port.getPublishedPort() == number
                        && theirs.getPublishedPort() == number
                        && port.getProtocol() == theirs.getProtocol()
                        && (port.getPublishMode() == PortConfig.PublishMode.INGRESS
                                || theirs.getPublishMode() == PortConfig.PublishMode.INGRESS)) {
                    return false;
                }
            }
        }
        return true;
    }
}
