package io.skep.manager.leader;

import com.google.common.util.concurrent.FutureCallback;
import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.ProtoTimes;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.Consensus.Member;
import io.skep.wire.ManagerClocksGrpc;
import io.skep.wire.ReadClockRequest;
import io.skep.wire.ReadClockResponse;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The time that the managers agree on: the median of the voters' clocks.
 *
 * <p>Each manager reads the others' clocks every {@link #PERIOD}, and advances the readings with its monotonic clock.
 * While its own clock is close to the median, it uses its own. Of two clocks in the middle, the one that has not jumped
 * wins, or else the earlier one. Without recent readings of a majority, the last agreed time runs on.
 *
 * <p>The leader's time never goes back. So if no second clock confirms a jump of more than {@link #SUSPICIOUS_JUMP}, as
 * with a single manager, {@link #instant} follows it only once it has lasted for {@link #PROBATION}.
 *
 * <p>Thread-safe. At most one call to each manager is open.
 */
public final class ClusterClock extends ManagerClocksGrpc.ManagerClocksImplBase
        implements InstantSource, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterClock.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(4);
    private static final Duration READING_LIFETIME = Duration.ofSeconds(15);

    /** Exceeds the error that a slow response can add to a reading. */
    private static final Duration TOLERANCE = Duration.ofSeconds(5);

    private static final Duration SUSPICIOUS_JUMP = Duration.ofDays(1);
    private static final Duration PROBATION = Duration.ofMinutes(5);

    /** A clock reading and the local ticker time at which it was taken. */
    private record Reading(Instant time, long nanos) {
        Instant at(long nowNanos) {
            return time.plusNanos(nowNanos - nanos);
        }
    }

    /**
     * The median of the clocks.
     *
     * @param confirmed whether a second clock shows about that time
     */
    private record Vote(Instant time, boolean confirmed) {}

    private final ManagerEnvironment environment;
    private final Map<String, Reading> readings = new HashMap<>();
    private final Set<String> calling = new HashSet<>();
    private List<Member> otherVoters = List.of();
    private boolean voter;
    private @Nullable Reading agreed;

    /** The latest time that the cluster clock is known to have reached. */
    private Instant reached = Instant.EPOCH;

    private @Nullable Long jumpedNanos;
    private Duration skewAtLastReading = Duration.ZERO;
    private @Nullable ScheduledFuture<?> timer;
    private boolean closed;

    public ClusterClock(ManagerEnvironment environment) {
        this.environment = environment;
    }

    /** Reads the others' clocks now and periodically. To be called when the members or the leader change. */
    public void refresh() {
        List<Member> due;
        synchronized (this) {
            if (closed) {
                return;
            }
            String self = environment.consensus().selfId();
            List<Member> voters = environment.consensus().members().stream()
                    .filter(Member::voter)
                    .toList();
            otherVoters =
                    voters.stream().filter(each -> !each.nodeId().equals(self)).toList();
            voter = otherVoters.size() < voters.size();
            // A single manager needs a reading from before its election, to detect a jump in between.
            var _ = instant();
            List<String> ids = otherVoters.stream().map(Member::nodeId).toList();
            readings.keySet().retainAll(ids);
            due = otherVoters.stream()
                    .filter(each -> calling.add(each.nodeId()))
                    .toList();
            if (timer != null) {
                timer.cancel(false);
            }
            try {
                timer = otherVoters.isEmpty()
                        ? null
                        : environment.executor().schedule(this::refresh, PERIOD.toNanos(), TimeUnit.NANOSECONDS);
                // Not on the caller's thread, which may be Raft's.
                due.forEach(member -> environment.executor().execute(() -> Context.ROOT.run(() -> read(member))));
            } catch (RejectedExecutionException e) {
                LOG.debug("cluster clock: stopping, readings not scheduled");
            }
        }
    }

    private void read(Member member) {
        long sentNanos = environment.ticker().nanoTime();
        ListenableFuture<ReadClockResponse> call;
        try {
            call = ManagerClocksGrpc.newFutureStub(environment.peers().existingOrTo(member.nodeId(), member.address()))
                    .withDeadline(Deadline.after(CALL_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS, environment.ticker()))
                    .readClock(ReadClockRequest.getDefaultInstance());
        } catch (IllegalStateException e) {
            call = Futures.immediateFailedFuture(e);
        }
        Futures.addCallback(
                call,
                new FutureCallback<>() {
                    @Override
                    public void onSuccess(@Nullable ReadClockResponse response) {
                        onResponse(member.nodeId(), Objects.requireNonNull(response), sentNanos);
                    }

                    @Override
                    public void onFailure(Throwable failure) {
                        onError(member.nodeId());
                    }
                },
                MoreExecutors.directExecutor());
    }

    private synchronized void onResponse(String managerId, ReadClockResponse response, long sentNanos) {
        calling.remove(managerId);
        long roundTrip = environment.ticker().nanoTime() - sentNanos;
        if (roundTrip > CALL_TIMEOUT.toNanos()) {
            // This process was stalled, so the age of the response is unknown.
            return;
        }
        long nanos = sentNanos + roundTrip / 2;
        readings.put(managerId, new Reading(ProtoTimes.instant(response.getOwn()), nanos));
        if (agreed == null && response.hasAgreed()) {
            agreed = new Reading(ProtoTimes.instant(response.getAgreed()), nanos);
        }
        // A follower needs the agreed time too, to tell which clock has jumped.
        var _ = instant();
        skewAtLastReading = currentSkew();
    }

    private synchronized void onError(String managerId) {
        calling.remove(managerId);
    }

    @Override
    public void readClock(ReadClockRequest request, StreamObserver<ReadClockResponse> response) {
        ReadClockResponse.Builder times = ReadClockResponse.newBuilder()
                .setOwn(ProtoTimes.timestamp(environment.clock().instant()));
        if (isKnown()) {
            times.setAgreed(ProtoTimes.timestamp(instant()));
        }
        AsyncResponses.ignoreCancellation(response);
        response.onNext(times.build());
        response.onCompleted();
    }

    /** Returns whether this manager has learned the cluster's time since it started. Until then it uses its own. */
    synchronized boolean isKnown() {
        var _ = instant();
        return agreed != null;
    }

    /** Records a time that the cluster has reached, so that a jump up to that time needs no probation. */
    synchronized void reached(Instant time) {
        reached = time.isAfter(reached) ? time : reached;
    }

    /** Returns the agreed time without a probation, for decisions that can be undone. It may jump both ways. */
    public synchronized Instant median() {
        Vote vote = vote(environment.ticker().nanoTime());
        return vote == null ? instant() : vote.time();
    }

    /** Returns the time for timestamps, schedules and expiry. */
    @Override
    public synchronized Instant instant() {
        long nanos = environment.ticker().nanoTime();
        Vote vote = vote(nanos);
        if (vote == null) {
            return agreed == null ? environment.clock().instant() : agreed.at(nanos);
        }
        if (agreed != null) {
            Instant expected = agreed.at(nanos);
            reached(expected);
            if (isOnProbation(vote, nanos)) {
                return expected;
            }
        }
        jumpedNanos = null;
        agreed = new Reading(vote.time(), nanos);
        return vote.time();
    }

    private boolean isOnProbation(Vote vote, long nanos) {
        if (vote.confirmed() || !vote.time().isAfter(reached.plus(SUSPICIOUS_JUMP))) {
            return false;
        }
        if (jumpedNanos == null) {
            jumpedNanos = nanos;
            LOG.warn(
                    "cluster clock: a clock jumped to {}; the cluster follows if it stays there for {} minutes",
                    vote.time(),
                    PROBATION.toMinutes());
        }
        return nanos - jumpedNanos < PROBATION.toNanos();
    }

    /** Returns null without recent readings of a majority. */
    private @Nullable Vote vote(long nanos) {
        Instant own = environment.clock().instant();
        List<Instant> times = new ArrayList<>(List.of(own));
        for (Member member : otherVoters) {
            Reading reading = readings.get(member.nodeId());
            if (reading != null && nanos - reading.nanos() <= READING_LIFETIME.toNanos()) {
                times.add(reading.at(nanos));
            }
        }
        int electorate = 1 + otherVoters.size();
        if (!voter || times.size() <= electorate / 2) {
            return null;
        }
        Collections.sort(times);
        Instant earlier = times.get((times.size() - 1) / 2);
        Instant later = times.get(times.size() / 2);
        Instant expected = agreed == null ? earlier : agreed.at(nanos);
        Instant middle = distance(later, expected).compareTo(distance(earlier, expected)) < 0 ? later : earlier;
        long witnesses = times.stream()
                .filter(each -> distance(each, middle).compareTo(SUSPICIOUS_JUMP) <= 0)
                .count();
        return new Vote(distance(own, middle).compareTo(TOLERANCE) <= 0 ? own : middle, witnesses > 1);
    }

    /**
     * Returns how far this manager's clock is ahead of the cluster's. A difference counts only once a reading has
     * confirmed it, so clocks that are set together show none.
     */
    public synchronized Duration skew() {
        Duration now = currentSkew();
        return skewAtLastReading.abs().compareTo(now.abs()) < 0 ? skewAtLastReading : now;
    }

    private Duration currentSkew() {
        return Duration.between(median(), environment.clock().instant());
    }

    private static Duration distance(Instant one, Instant other) {
        return Duration.between(one, other).abs();
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (timer != null) {
            timer.cancel(false);
        }
    }
}
