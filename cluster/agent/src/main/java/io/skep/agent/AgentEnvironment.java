package io.skep.agent;

import io.grpc.Deadline;
import io.skep.agent.transport.ManagerTransport;
import java.util.concurrent.ScheduledExecutorService;
import java.util.random.RandomGenerator;

/**
 * The agent's sources of time, randomness and network access, which a simulation replaces.
 *
 * @param serial runs all steps of the agent in submission order, and its timers. Several agents may share one; the
 *     owner shuts it down
 * @param ticker measures RPC deadlines
 * @param random provides backoff jitter
 * @param transport connects to managers
 */
public record AgentEnvironment(
        ScheduledExecutorService serial, Deadline.Ticker ticker, RandomGenerator random, ManagerTransport transport) {}
