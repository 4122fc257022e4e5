package io.skep.engine.gate;

import io.skep.engine.record.ContainerRecord;
import java.util.List;

/** One rule of the {@link StartGate}. It may read files, and changes nothing. */
interface StartRule {
    /**
     * Returns a refusal for each mount that the container must not write to.
     *
     * @param others containers that run or are starting; the gate asks again about those that start meanwhile
     */
    List<StartRefusal> check(ContainerRecord container, List<ContainerRecord> others);
}
