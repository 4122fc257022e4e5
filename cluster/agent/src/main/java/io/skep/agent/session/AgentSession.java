package io.skep.agent.session;

import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.grpc.stub.StreamObserver;
import io.skep.agent.task.TaskRunner;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.AssignmentsRequest;
import io.skep.wire.DispatcherGrpc;
import io.skep.wire.HeartbeatRequest;
import io.skep.wire.HeartbeatResponse;
import io.skep.wire.ListenCallsRequest;
import io.skep.wire.ListenSubscriptionsRequest;
import io.skep.wire.LogBrokerGrpc;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeDescription;
import io.skep.wire.SessionMessage;
import io.skep.wire.SessionRequest;
import io.skep.wire.SubscriptionMessage;
import io.skep.wire.UpdateDescriptionResponse;
import io.skep.wire.UpdateTaskStatusRequest;
import io.skep.wire.UpdateTaskStatusResponse;
import io.skep.wire.VolumeMark;
import io.skep.wire.WaitingCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One dispatcher session with one manager, from registration until it is closed.
 *
 * <p>Every stream message, RPC response and timer is an {@link Event}, handled in order on the serial executor. Each
 * stream has at most one event in flight, because the next message is requested only after the previous one was
 * handled. The same holds for each kind of RPC and timer.
 *
 * <p>The session closes when any stream ends or any RPC fails, and the owner opens a new one. Later events are dropped.
 * Methods are called on the serial executor.
 */
public final class AgentSession {
    private static final Logger LOG = LoggerFactory.getLogger(AgentSession.class);

    private static final Duration FIRST_MESSAGE_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration HEARTBEAT_MIN = Duration.ofMillis(100);
    private static final int STATUSES_PER_CALL_MAX = 100;

    /** Receives session events, on the serial executor. */
    public interface Listener {
        /** The manager accepted the node. Called before the first message. */
        void onRegistered(String sessionId);

        void onSessionMessage(SessionMessage message);

        /** The manager has a call for this node. */
        void onNodeCall(String callId);

        /** The manager has answered {@link #describe}. */
        void onDescriptionUpdated(NodeDescription description, Status status);

        /** The session is closed. Called once, as the last event. */
        void onEnded(Outcome end);
    }

    /**
     * The outcome of a closed session.
     *
     * @param registered whether the manager had accepted the node
     * @param status the reason; OK if the owner closed it
     */
    public record Outcome(boolean registered, Status status) {}

    private sealed interface Event {}

    private record MessageReceived(SessionMessage message) implements Event {}

    private record AssignmentsReceived(AssignmentsMessage message) implements Event {}

    private record SubscriptionReceived(SubscriptionMessage message) implements Event {}

    private record CallPending(WaitingCall call) implements Event {}

    private record HeartbeatAcknowledged(HeartbeatResponse response) implements Event {}

    private record DescriptionUpdated(NodeDescription description, Status status) implements Event {}

    private record StatusesAcknowledged() implements Event {}

    private record StatusesPending() implements Event {}

    private record HeartbeatDue() implements Event {}

    private record RegistrationTimeout() implements Event {}

    private record RpcFailed(String what, Status status) implements Event {}

    private final DispatcherGrpc.DispatcherStub dispatcher;
    private final LogBrokerGrpc.LogBrokerStub logBroker;
    private final NodeCallsGrpc.NodeCallsStub nodeCalls;
    private final TaskRunner runner;
    private final AssignmentTracker assignments;
    private final StatusQueue statuses;
    private final ScheduledExecutorService serial;
    private final Deadline.Ticker ticker;
    private final Listener listener;

    /** The cancel actions of the active log subscriptions, by subscription ID. */
    private final Map<String, Runnable> readings = new LinkedHashMap<>();

    private String sessionId = "";
    private @Nullable InboundStream<SessionRequest, SessionMessage> messages;
    private @Nullable InboundStream<AssignmentsRequest, AssignmentsMessage> changes;
    private @Nullable InboundStream<ListenSubscriptionsRequest, SubscriptionMessage> subscriptions;
    private @Nullable InboundStream<ListenCallsRequest, WaitingCall> calls;

    /** The registration timeout, and after registration the heartbeat timer. */
    private @Nullable Future<?> delay;

    private boolean registered;
    private boolean over;
    private boolean statusesWaitUnderway;
    private boolean reportUnderway;

    public AgentSession(
            Channel channel,
            TaskRunner runner,
            AssignmentTracker assignments,
            StatusQueue statuses,
            ScheduledExecutorService serial,
            Deadline.Ticker ticker,
            Listener listener) {
        this.dispatcher = DispatcherGrpc.newStub(channel);
        this.logBroker = LogBrokerGrpc.newStub(channel);
        this.nodeCalls = NodeCallsGrpc.newStub(channel);
        this.runner = runner;
        this.assignments = assignments;
        this.statuses = statuses;
        this.serial = serial;
        this.ticker = ticker;
        this.listener = listener;
    }

    /**
     * Registers this node with the manager.
     *
     * @param resume the ID of the previous session, or empty
     */
    public void open(NodeDescription description, List<VolumeMark> volumeMarks, String resume) {
        InboundStream<SessionRequest, SessionMessage> opened =
                new InboundStream<>("session stream", MessageReceived::new);
        messages = opened;
        schedule(new RegistrationTimeout(), FIRST_MESSAGE_TIMEOUT);
        dispatcher.session(
                SessionRequest.newBuilder()
                        .setDescription(description)
                        .setSessionId(resume)
                        .addAllVolumeMarks(volumeMarks)
                        .build(),
                opened);
    }

    /** Sends a new description. Unlike other calls, a failure does not end the session. */
    public void describe(NodeDescription description) {
        dispatcher
                .withDeadline(callDeadline())
                .updateDescription(
                        SessionRequest.newBuilder()
                                .setDescription(description)
                                .setSessionId(sessionId)
                                .build(),
                        new UnaryObserver<UpdateDescriptionResponse>(
                                "description update", _ -> new DescriptionUpdated(description, Status.OK)) {
                            @Override
                            public void onError(Throwable t) {
                                post(new DescriptionUpdated(description, Status.fromThrowable(t)));
                            }
                        });
    }

    /** Schedules a status update. All statuses queued before it runs are sent in one RPC. */
    public void flushStatuses() {
        if (!statusesWaitUnderway) {
            statusesWaitUnderway = true;
            post(new StatusesPending());
        }
    }

    /** Closes the session at the owner's request. */
    public void close() {
        finish(Status.OK);
    }

    /** Posts an event from any thread. */
    private void post(Event input) {
        try {
            serial.execute(() -> handle(input));
        } catch (RejectedExecutionException e) {
            LOG.debug("agent: stopped, dropping event {}", input.getClass().getSimpleName());
        }
    }

    private void schedule(Event input, Duration after) {
        delay = serial.schedule(() -> handle(input), after.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void handle(Event input) {
        if (over) {
            return;
        }
        try {
            dispatch(input);
        } catch (RuntimeException e) {
            LOG.error("agent: closing the session after an internal error", e);
            finish(Status.INTERNAL
                    .withDescription(
                            "internal error: " + Objects.requireNonNullElse(e.getMessage(), "see the daemon log"))
                    .withCause(e));
            throw e;
        }
    }

    private void dispatch(Event input) {
        switch (input) {
            case RegistrationTimeout late ->
                finish(Status.DEADLINE_EXCEEDED.withDescription("the manager did not accept the session within 5 s"));
            case MessageReceived message -> {
                if (!registered) {
                    registered = true;
                    sessionId = message.message().getSessionId();
                    cancelDelay();
                    listener.onRegistered(sessionId);
                    openStreams();
                }
                listener.onSessionMessage(message.message());
                next(messages);
            }
            case AssignmentsReceived message -> {
                if (assignments.apply(message.message())) {
                    next(changes);
                } else {
                    finish(Status.DATA_LOSS.withDescription("the assignments stream skipped an update"));
                }
            }
            case SubscriptionReceived subscription -> {
                handleSubscription(subscription.message());
                next(subscriptions);
            }
            case CallPending called -> {
                listener.onNodeCall(called.call().getId());
                next(calls);
            }
            case DescriptionUpdated answer -> listener.onDescriptionUpdated(answer.description(), answer.status());
            case HeartbeatDue due -> sendHeartbeat();
            case HeartbeatAcknowledged answer -> {
                com.google.protobuf.Duration period = answer.response().getPeriod();
                Duration wished = Duration.ofSeconds(period.getSeconds(), period.getNanos());
                schedule(new HeartbeatDue(), wished.compareTo(HEARTBEAT_MIN) < 0 ? HEARTBEAT_MIN : wished);
            }
            case StatusesAcknowledged taken -> {
                reportUnderway = false;
                sendStatuses();
            }
            case StatusesPending wait -> {
                statusesWaitUnderway = false;
                if (registered) {
                    sendStatuses();
                }
            }
            case RpcFailed ended -> finish(describe(ended));
        }
    }

    private void finish(Status status) {
        if (over) {
            return;
        }
        over = true;
        cancelDelay();
        cancel(messages);
        cancel(changes);
        cancel(subscriptions);
        cancel(calls);
        new ArrayList<>(readings.values()).forEach(Runnable::run);
        readings.clear();
        listener.onEnded(new Outcome(registered, status));
    }

    private void cancelDelay() {
        if (delay != null) {
            delay.cancel(false);
            delay = null;
        }
    }

    private void openStreams() {
        assignments.resetStream();
        InboundStream<AssignmentsRequest, AssignmentsMessage> assigned =
                new InboundStream<>("assignments stream", AssignmentsReceived::new);
        changes = assigned;
        dispatcher.assignments(
                AssignmentsRequest.newBuilder().setSessionId(sessionId).build(), assigned);
        InboundStream<ListenSubscriptionsRequest, SubscriptionMessage> listening =
                new OptionalStream<>("log subscription stream", SubscriptionReceived::new);
        subscriptions = listening;
        logBroker.listenSubscriptions(ListenSubscriptionsRequest.getDefaultInstance(), listening);
        InboundStream<ListenCallsRequest, WaitingCall> called =
                new OptionalStream<>("node call stream", CallPending::new);
        calls = called;
        nodeCalls.listen(ListenCallsRequest.getDefaultInstance(), called);
        statuses.resendAll();
        sendStatuses();
        sendHeartbeat();
    }

    private void sendHeartbeat() {
        dispatcher
                .withDeadline(callDeadline())
                .heartbeat(
                        HeartbeatRequest.newBuilder().setSessionId(sessionId).build(),
                        new UnaryObserver<HeartbeatResponse>("heartbeat", HeartbeatAcknowledged::new));
    }

    private void sendStatuses() {
        if (reportUnderway) {
            return;
        }
        UpdateTaskStatusRequest request = UpdateTaskStatusRequest.newBuilder()
                .setSessionId(sessionId)
                .addAllUpdates(statuses.take(STATUSES_PER_CALL_MAX))
                .build();
        if (request.getUpdatesCount() == 0) {
            return;
        }
        reportUnderway = true;
        dispatcher
                .withDeadline(callDeadline())
                .updateTaskStatus(
                        request,
                        new UnaryObserver<UpdateTaskStatusResponse>(
                                "task status update", response -> new StatusesAcknowledged()));
    }

    private Deadline callDeadline() {
        return Deadline.after(CALL_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS, ticker);
    }

    private void handleSubscription(SubscriptionMessage subscription) {
        Runnable known = readings.remove(subscription.getId());
        if (known != null) {
            known.run();
        }
        if (subscription.getClose()) {
            return;
        }
        LogPublisher publication = new LogPublisher(subscription.getId());
        publication.open(logBroker);
        readings.put(
                subscription.getId(), runner.logs(subscription.getSelector(), subscription.getOptions(), publication));
    }

    private static Status describe(RpcFailed ended) {
        if (ended.status().isOk()) {
            return ended.status();
        }
        String description = ended.status().getDescription();
        String reason = description == null ? String.valueOf(ended.status().getCode()) : description;
        Throwable cause = ended.status().getCause();
        // Netty's connect exception wraps a cause that has no message.
        while (cause != null && cause.getCause() != null && cause.getCause().getMessage() != null) {
            cause = cause.getCause();
        }
        return ended.status()
                .withDescription(ended.what() + " failed: " + reason
                        + (cause == null || cause.getMessage() == null ? "" : " (" + cause.getMessage() + ")"));
    }

    private static void next(@Nullable InboundStream<?, ?> stream) {
        if (stream != null) {
            stream.next();
        }
    }

    private static void cancel(@Nullable InboundStream<?, ?> stream) {
        if (stream != null) {
            stream.cancel();
        }
    }

    /** A server stream that delivers one message at a time. */
    private class InboundStream<Q, R> implements ClientResponseObserver<Q, R> {
        private final String what;
        private final Function<R, Event> toInput;
        private @Nullable ClientCallStreamObserver<Q> call;

        InboundStream(String what, Function<R, Event> toInput) {
            this.what = what;
            this.toInput = toInput;
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<Q> requestStream) {
            call = requestStream;
            requestStream.disableAutoRequestWithInitial(1);
        }

        void next() {
            if (call != null) {
                call.request(1);
            }
        }

        void cancel() {
            if (call != null) {
                call.cancel("session closed", null);
            }
        }

        @Override
        public void onNext(R value) {
            post(toInput.apply(value));
        }

        @Override
        public void onError(Throwable t) {
            post(new RpcFailed(what, Status.fromThrowable(t)));
        }

        @Override
        public void onCompleted() {
            post(new RpcFailed(what, Status.UNAVAILABLE.withDescription("closed by the manager")));
        }
    }

    /** A server stream that some managers do not implement. */
    private final class OptionalStream<Q, R> extends InboundStream<Q, R> {
        private final String offered;

        OptionalStream(String what, Function<R, Event> toInput) {
            super(what, toInput);
            this.offered = what;
        }

        @Override
        public void onError(Throwable t) {
            if (Status.fromThrowable(t).getCode() == Status.Code.UNIMPLEMENTED) {
                LOG.info("agent: the manager does not support the {}, continuing without it", offered);
            } else {
                super.onError(t);
            }
        }
    }

    /** Turns the response of a unary RPC into an event. */
    private class UnaryObserver<R> implements StreamObserver<R> {
        private final String what;
        private final Function<R, Event> toInput;

        UnaryObserver(String what, Function<R, Event> toInput) {
            this.what = what;
            this.toInput = toInput;
        }

        @Override
        public void onNext(R value) {
            post(toInput.apply(value));
        }

        @Override
        public void onError(Throwable t) {
            post(new RpcFailed(what, Status.fromThrowable(t)));
        }

        @Override
        public void onCompleted() {
            // The response was handled in onNext.
        }
    }
}
