package io.skep.manager.rpc;

import io.grpc.Deadline;
import io.skep.control.model.IdSource;
import io.skep.store.Consensus;
import io.skep.store.Store;
import java.time.InstantSource;
import java.util.concurrent.ScheduledExecutorService;

/**
 * The external dependencies of the control plane. They determine time, ordering and randomness, so the simulation can
 * run a whole cluster on one thread by replacing them.
 *
 * @param consensus the replicated log
 * @param store the state machine of the log
 * @param ids the source of IDs and all other randomness
 * @param clock the wall clock, which may jump; used for object timestamps
 * @param ticker the monotonic clock; used for deadlines and intervals
 * @param executor runs non-blocking and delayed tasks, concurrently and in any order
 * @param control runs the leader's control loop, serially
 * @param peers channels to other managers
 * @param probe checks whether another manager's host is reachable
 */
public record ManagerEnvironment(
        Consensus consensus,
        Store store,
        IdSource ids,
        InstantSource clock,
        Deadline.Ticker ticker,
        ScheduledExecutorService executor,
        ScheduledExecutorService control,
        PeerChannels peers,
        PeerProbe probe) {}
