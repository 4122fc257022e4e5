package io.skep.load;

import java.util.random.RandomGenerator;

/**
 * The timing and reporting behaviour of the simulated agents.
 *
 * @param prepareMillis the mean time to create a container; each takes 0.5 to 1.5 times the mean
 * @param startMillis the mean time to start a container
 * @param stopMillis the mean time to stop a container
 * @param statusesPerCall task statuses per call: 1 like Docker Engine, 100 like Skep's agent
 */
record AgentSettings(int prepareMillis, int startMillis, int stopMillis, int statusesPerCall) {
    long workMillis(SimulatedTaskLifecycle.Work work, RandomGenerator random) {
        int mean = switch (work) {
            case NONE -> 0;
            case PREPARE -> prepareMillis;
            case START -> startMillis;
            case STOP -> stopMillis;
        };
        return mean == 0 ? 0 : mean / 2 + random.nextInt(mean + 1);
    }
}
