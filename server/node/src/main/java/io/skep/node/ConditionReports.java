package io.skep.node;

import com.google.protobuf.Timestamp;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.wire.NodeConditionReport;

/** Converts this node's conditions to the form in which managers store them. */
public final class ConditionReports {
    private ConditionReports() {}

    public static NodeConditionReport of(NodeConditions.Active active) {
        NodeCondition condition = active.condition();
        return NodeConditionReport.newBuilder()
                .setType(condition.type().id())
                .setSubject(condition.subject())
                .setMessage(condition.message())
                .setFix(condition.fix())
                .setSince(Timestamp.newBuilder().setSeconds(active.since().getEpochSecond()))
                .build();
    }
}
