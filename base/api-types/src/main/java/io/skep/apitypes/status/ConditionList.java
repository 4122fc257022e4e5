package io.skep.apitypes.status;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The node conditions.
 *
 * @param conditions sorted by node
 */
public record ConditionList(List<Condition> conditions) {
    /**
     * A problem that keeps a node from doing its job.
     *
     * @param code the code of its finding
     * @param node the node's name; absent for the node that responds
     * @param type such as {@code disk_full}
     * @param subject the affected path, port or address
     * @param message the problem
     * @param fix advice, followed by one command per line
     * @param since when it began; absent if unknown
     */
    public record Condition(
            FindingCode code,
            @OmitEmpty String node,
            String type,
            String subject,
            String message,
            String fix,
            @Nullable Instant since) {}
}
