package io.skep.api.auth;

import com.google.protobuf.Message;
import io.grpc.stub.BlockingClientCall;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.command.CommandAuthorizer;
import io.skep.control.model.CommandException;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.manager.ClusterAccess;
import io.skep.manager.DryRun;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.SubscribeLogsMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One API caller's view of the cluster. Reads are filtered by the access rules of the state being read, and commands
 * carry the caller's identity.
 */
final class AuthorizedCluster implements ClusterAccess {
    private final ClusterAccess whole;
    private final ApiCaller caller;
    private final Supplier<Access> rules;

    /** @param rules the rules that this node enforces, which may be newer than its local state */
    AuthorizedCluster(ClusterAccess whole, ApiCaller caller, Supplier<Access> rules) {
        this.whole = whole;
        this.caller = caller;
        this.rules = rules;
    }

    private ClusterState visible(ClusterState state, Access access) {
        return AuthorizedView.of(state, CallerPermissions.of(access, caller));
    }

    @Override
    public ClusterState read() {
        ClusterState state = whole.read();
        return visible(state, CallerPermissions.access(state));
    }

    @Override
    public ClusterState localState() {
        return visible(whole.localState(), rules.get());
    }

    @Override
    public boolean isCatchingUp() {
        return whole.isCatchingUp();
    }

    @Override
    public CommandResult execute(Command command) {
        Command known = command.toBuilder().setCaller(caller).build();
        CommandAuthorizer.require(whole.localState(), known);
        try {
            return whole.execute(known);
        } catch (CommandException e) {
            throw new CommandException(e.code(), e.errorCode(), redactHidden(e.text()));
        }
    }

    @Override
    public DryRun dryRun(Instant now) {
        DryRun run = whole.dryRun(now);
        return new DryRun() {
            @Override
            public ExposureDiff exposure() {
                return run.exposure();
            }

            @Override
            public void expectServices(List<String> names) {
                run.expectServices(names);
            }

            @Override
            public ClusterState state() {
                return visible(run.state(), CallerPermissions.access(run.state()));
            }

            @Override
            public CommandResult execute(Command command) {
                Command known = command.toBuilder().setCaller(caller).build();
                CommandAuthorizer.require(run.state(), known);
                try {
                    return run.execute(known);
                } catch (CommandException e) {
                    throw new CommandException(e.code(), e.errorCode(), redactHidden(e.text()));
                }
            }
        };
    }

    /** Redacts an error message, which may name a conflicting object that is hidden from the caller. */
    private String redactHidden(String text) {
        ClusterState state = whole.localState();
        ClusterState seen = visible(state, rules.get());
        if (seen == state) {
            return text;
        }
        String told = text;
        for (Kind<?> kind : List.of(Kind.SERVICE, Kind.NETWORK, Kind.SECRET, Kind.CONFIG, Kind.TASK)) {
            told = redactHidden(told, kind, state, seen);
        }
        return told;
    }

    private static <T extends Message> String redactHidden(
            String text, Kind<T> kind, ClusterState state, ClusterState seen) {
        String told = text;
        for (T object : state.table(kind).values()) {
            if (seen.table(kind).get(kind.id(object)) == null) {
                told = without(without(told, kind.id(object)), kind.name(object));
            }
        }
        return told;
    }

    private static String without(String text, String name) {
        return name.isEmpty() || !text.contains(name)
                ? text
                : Pattern.compile("(?<![\\w.-])" + Pattern.quote(name) + "(?![\\w.-])")
                        .matcher(text)
                        .replaceAll(Matcher.quoteReplacement("(hidden)"));
    }

    @Override
    public Instant now() {
        return whole.now();
    }

    @Override
    public List<Member> members() {
        return whole.members();
    }

    @Override
    public AutoCloseable watch(Consumer<Commit> watcher) {
        throw new UnsupportedOperationException("watches are not supported for API callers; use /events");
    }

    @Override
    public ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        var _ = whole.awaitLocalState(state -> condition.test(visible(state, rules.get())), timeout);
        return localState();
    }

    @Override
    public AutoCloseable subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        return whole.subscribeLogs(selector, options, onMessage, onEnd);
    }

    @Override
    public BlockingClientCall<NodeRequest, NodeAnswer> callNode(NodeRequest first) throws InterruptedException {
        return whole.callNode(first);
    }
}
