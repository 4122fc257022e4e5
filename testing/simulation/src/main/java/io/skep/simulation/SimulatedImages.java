package io.skep.simulation;

import java.util.List;

/** The image names that determine how a simulated container behaves. */
final class SimulatedImages {
    /** Starts and keeps running. */
    static final String GOOD = "good";
    /** Always fails to start. */
    static final String BAD = "bad";
    /** Fails after a while. */
    static final String FLAKY = "flaky";
    /** Starts and stops slowly. */
    static final String SLOW = "slow";
    /** Hangs while it is being prepared. */
    static final String HANGING = "hanging";
    /** Is rejected by the node. */
    static final String REFUSED = "refused";

    static final List<String> IMAGES = List.of(GOOD, GOOD, GOOD, BAD, FLAKY, FLAKY, SLOW, HANGING, REFUSED);

    private SimulatedImages() {}
}
