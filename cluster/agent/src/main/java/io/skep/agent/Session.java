package io.skep.agent;

import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.grpc.stub.StreamObserver;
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
import io.skep.wire.WaitingCall;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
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
 * <p>Every stream message, RPC response and timer is an {@link Input}, handled in order on the serial executor. Each
 * stream has at most one event in flight, because the next message is requested only after the previous one was
 * handled. The same holds for each kind of RPC and timer.
 *
 * <p>The session closes when any stream ends or any RPC fails, and the owner opens a new one. Later events are dropped.
 * Methods are called on the serial executor.
 */
final class Session {
    private static final Logger LOG = LoggerFactory.getLogger(Session.class);

    private static final Duration FIRST_MESSAGE_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration HEARTBEAT_MIN = Duration.ofMillis(100);
    private static final int STATUSES_PER_CALL_MAX = 100;

    /** Receives session events, on the serial executor. */
    interface Listener {
        /** The manager accepted the node. Called before the first message. */
        void registered(String sessionId);

        void message(SessionMessage message);

        /** The manager has a call for this node. */
        void called(String callId);

        /** The manager has answered {@link #describe}. */
        void described(NodeDescription description, Status status);

        /** The session is closed. Called once, as the last event. */
        void ended(End end);
    }

    /**
     * The outcome of a closed session.
     *
     * @param registered whether the manager had accepted the node
     * @param status the reason; OK if the owner closed it
     */
    record End(boolean registered, Status status) {}

    private sealed interface Input {}

    private record Message(SessionMessage message) implements Input {}

    private record Changes(AssignmentsMessage message) implements Input {}

    private record Subscription(SubscriptionMessage message) implements Input {}

    private record Called(WaitingCall call) implements Input {}

    private record HeartbeatAnswer(HeartbeatResponse response) implements Input {}

    private record Described(NodeDescription description, Status status) implements Input {}

    private record StatusesTaken() implements Input {}

    private record StatusesWait() implements Input {}

    private record HeartbeatDue() implements Input {}

    private record NotAccepted() implements Input {}

    private record Ended(String what, Status status) implements Input {}

    private final DispatcherGrpc.DispatcherStub dispatcher;
    private final LogBrokerGrpc.LogBrokerStub logBroker;
    private final NodeCallsGrpc.NodeCallsStub nodeCalls;
    private final TaskRunner runner;
    private final Assignments assignments;
    private final StatusQueue statuses;
    private final ScheduledExecutorService serial;
    private final Deadline.Ticker ticker;
    private final Listener listener;

    /** The cancel actions of the active log subscriptions, by subscription ID. */
    private final Map<String, Runnable> readings = new LinkedHashMap<>();

    private String sessionId = "";
    private @Nullable Stream<SessionRequest, SessionMessage> messages;
    private @Nullable Stream<AssignmentsRequest, AssignmentsMessage> changes;
    private @Nullable Stream<ListenSubscriptionsRequest, SubscriptionMessage> subscriptions;
    private @Nullable Stream<ListenCallsRequest, WaitingCall> calls;

    /** The registration timeout, and after registration the heartbeat timer. */
    private @Nullable Future<?> delay;

    private boolean registered;
    private boolean over;
    private boolean statusesWaitUnderway;
    private boolean reportUnderway;

    Session(
            Channel channel,
            TaskRunner runner,
            Assignments assignments,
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
     * Asks the manager to accept this node.
     *
     * @param resume the id of the session before, or empty
     */
    void open(NodeDescription description, String resume) {
        Stream<SessionRequest, SessionMessage> opened = new Stream<>("session stream", Message::new);
        messages = opened;
        schedule(new NotAccepted(), FIRST_MESSAGE_TIMEOUT);
        dispatcher.session(
                SessionRequest.newBuilder()
                        .setDescription(description)
                        .setSessionId(resume)
                        .build(),
                opened);
    }

    /** Sends a new description. Unlike other calls, a failure does not end the session. */
    void describe(NodeDescription description) {
        dispatcher
                .withDeadline(callDeadline())
                .updateDescription(
                        SessionRequest.newBuilder()
                                .setDescription(description)
                                .setSessionId(sessionId)
                                .build(),
                        new Answer<UpdateDescriptionResponse>(
                                "description update", _ -> new Described(description, Status.OK)) {
                            @Override
                            public void onError(Throwable t) {
                                arrive(new Described(description, Status.fromThrowable(t)));
                            }
                        });
    }

    /** Schedules a status update. All statuses queued before it runs are sent in one RPC. */
    void statusesWait() {
        if (!statusesWaitUnderway) {
            statusesWaitUnderway = true;
            arrive(new StatusesWait());
        }
    }

    /** Closes the session at the owner's request. */
    void end() {
        finish(Status.OK);
    }

    /** Posts an event from any thread. */
    private void arrive(Input input) {
        try {
            serial.execute(() -> handle(input));
        } catch (RejectedExecutionException e) {
            LOG.debug("agent: stopped, dropping event {}", input.getClass().getSimpleName());
        }
    }

    private void schedule(Input input, Duration after) {
        delay = serial.schedule(() -> handle(input), after.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void handle(Input input) {
        if (over) {
            return;
        }
        try {
            react(input);
        } catch (RuntimeException e) {
            LOG.error("agent: closing the session after an internal error", e);
            finish(Status.INTERNAL
                    .withDescription(
                            "internal error: " + Objects.requireNonNullElse(e.getMessage(), "see the daemon log"))
                    .withCause(e));
            throw e;
        }
    }

    private void react(Input input) {
        switch (input) {
            case NotAccepted late ->
                finish(Status.DEADLINE_EXCEEDED.withDescription("the manager did not accept the session within 5 s"));
            case Message message -> {
                if (!registered) {
                    registered = true;
                    sessionId = message.message().getSessionId();
                    cancelDelay();
                    listener.registered(sessionId);
                    begin();
                }
                listener.message(message.message());
                next(messages);
            }
            case Changes message -> {
                if (assignments.apply(message.message())) {
                    next(changes);
                } else {
                    finish(Status.DATA_LOSS.withDescription("the assignments stream skipped an update"));
                }
            }
            case Subscription subscription -> {
                answer(subscription.message());
                next(subscriptions);
            }
            case Called called -> {
                listener.called(called.call().getId());
                next(calls);
            }
            case Described answer -> listener.described(answer.description(), answer.status());
            case HeartbeatDue due -> beat();
            case HeartbeatAnswer answer -> {
                com.google.protobuf.Duration period = answer.response().getPeriod();
                Duration wished = Duration.ofSeconds(period.getSeconds(), period.getNanos());
                schedule(new HeartbeatDue(), wished.compareTo(HEARTBEAT_MIN) < 0 ? HEARTBEAT_MIN : wished);
            }
            case StatusesTaken taken -> {
                reportUnderway = false;
                report();
            }
            case StatusesWait wait -> {
                statusesWaitUnderway = false;
                if (registered) {
                    report();
                }
            }
            case Ended ended -> finish(describe(ended));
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
        listener.ended(new End(registered, status));
    }

    private void cancelDelay() {
        if (delay != null) {
            delay.cancel(false);
            delay = null;
        }
    }

    private void begin() {
        assignments.begin();
        Stream<AssignmentsRequest, AssignmentsMessage> assigned = new Stream<>("assignments stream", Changes::new);
        changes = assigned;
        dispatcher.assignments(
                AssignmentsRequest.newBuilder().setSessionId(sessionId).build(), assigned);
        Stream<ListenSubscriptionsRequest, SubscriptionMessage> listening =
                new OfferedStream<>("log subscription stream", Subscription::new);
        subscriptions = listening;
        logBroker.listenSubscriptions(ListenSubscriptionsRequest.getDefaultInstance(), listening);
        Stream<ListenCallsRequest, WaitingCall> called = new OfferedStream<>("node call stream", Called::new);
        calls = called;
        nodeCalls.listen(ListenCallsRequest.getDefaultInstance(), called);
        statuses.resendAll();
        report();
        beat();
    }

    private void beat() {
        dispatcher
                .withDeadline(callDeadline())
                .heartbeat(
                        HeartbeatRequest.newBuilder().setSessionId(sessionId).build(),
                        new Answer<HeartbeatResponse>("heartbeat", HeartbeatAnswer::new));
    }

    private void report() {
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
                        new Answer<UpdateTaskStatusResponse>("task status update", response -> new StatusesTaken()));
    }

    private Deadline callDeadline() {
        return Deadline.after(CALL_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS, ticker);
    }

    private void answer(SubscriptionMessage subscription) {
        Runnable known = readings.remove(subscription.getId());
        if (known != null) {
            known.run();
        }
        if (subscription.getClose()) {
            return;
        }
        LogPublication publication = new LogPublication(subscription.getId());
        publication.open(logBroker);
        readings.put(
                subscription.getId(), runner.logs(subscription.getSelector(), subscription.getOptions(), publication));
    }

    private static Status describe(Ended ended) {
        if (ended.status().isOk()) {
            return ended.status();
        }
        String description = ended.status().getDescription();
        String reason = description == null ? String.valueOf(ended.status().getCode()) : description;
        Throwable cause = ended.status().getCause();
        // Netty wraps a failure to connect around one without a message.
        while (cause != null && cause.getCause() != null && cause.getCause().getMessage() != null) {
            cause = cause.getCause();
        }
        return ended.status()
                .withDescription(ended.what() + " failed: " + reason
                        + (cause == null || cause.getMessage() == null ? "" : " (" + cause.getMessage() + ")"));
    }

    private static void next(@Nullable Stream<?, ?> stream) {
        if (stream != null) {
            stream.next();
        }
    }

    private static void cancel(@Nullable Stream<?, ?> stream) {
        if (stream != null) {
            stream.cancel();
        }
    }

    /** A server stream that delivers one message at a time. */
    private class Stream<Q, R> implements ClientResponseObserver<Q, R> {
        private final String what;
        private final Function<R, Input> toInput;
        private @Nullable ClientCallStreamObserver<Q> call;

        Stream(String what, Function<R, Input> toInput) {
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
            arrive(toInput.apply(value));
        }

        @Override
        public void onError(Throwable t) {
            arrive(new Ended(what, Status.fromThrowable(t)));
        }

        @Override
        public void onCompleted() {
            arrive(new Ended(what, Status.UNAVAILABLE.withDescription("closed by the manager")));
        }
    }

    /** A server stream that some managers do not implement. */
    private final class OfferedStream<Q, R> extends Stream<Q, R> {
        private final String offered;

        OfferedStream(String what, Function<R, Input> toInput) {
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
    private class Answer<R> implements StreamObserver<R> {
        private final String what;
        private final Function<R, Input> toInput;

        Answer(String what, Function<R, Input> toInput) {
            this.what = what;
            this.toInput = toInput;
        }

        @Override
        public void onNext(R value) {
            arrive(toInput.apply(value));
        }

        @Override
        public void onError(Throwable t) {
            arrive(new Ended(what, Status.fromThrowable(t)));
        }

        @Override
        public void onCompleted() {
            // The answer has come before.
        }
    }
}
