package io.skep.control.data.ledger;

import io.skep.control.data.DataRecords;
import io.skep.store.ClusterState;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.VolumeSurvey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Applies what nodes have answered about remembered data. A node that has not answered changes nothing. */
public final class DataChecks {
    private DataChecks() {}

    /** Returns the records that the answers change, in their new form. One without uses is to be removed. */
    public static List<DataRecord> changes(ClusterState state, List<VolumeSurvey.Path> answers) {
        Map<String, Map<String, VolumeSurvey.Path>> bySource = new TreeMap<>();
        answers.forEach(answer ->
                bySource.computeIfAbsent(answer.getPath(), _ -> new HashMap<>()).put(answer.getNodeId(), answer));
        List<DataRecord> changes = new ArrayList<>();
        bySource.forEach((source, byNode) -> {
            DataRecord data = state.dataRecords().get(source);
            DataRecord checked = data == null ? null : checked(state, data, byNode);
            if (checked != null && !checked.equals(data)) {
                changes.add(checked);
            }
        });
        return changes;
    }

    private static DataRecord checked(ClusterState state, DataRecord data, Map<String, VolumeSurvey.Path> byNode) {
        List<VolumeSurvey.Path> ofUsers = data.getUsesList().stream()
                .map(use -> byNode.get(use.getNodeId()))
                .filter(Objects::nonNull)
                .toList();
        // The other nodes' answers count only if none of those that have used the data can be asked.
        boolean shared = ofUsers.isEmpty()
                ? data.getShared() || byNode.values().stream().anyMatch(VolumeSurvey.Path::getShared)
                : ofUsers.stream().anyMatch(VolumeSurvey.Path::getShared);
        List<DataUse> uses = new ArrayList<>();
        for (DataUse use : data.getUsesList()) {
            VolumeSurvey.Path answer = byNode.get(use.getNodeId());
            // The answer may be older than a task that has created the data.
            boolean missing = answer == null
                    ? use.getMissing()
                    : !answer.getExists() && !shared && !use.getPinned() && !DataRecords.hasTask(state, use);
            // The latest copy stays known, because its disk may only be unmounted.
            if (DataRecords.isLatestCopy(use) || !(missing || shared)) {
                uses.add(use.toBuilder().setMissing(missing).build());
            }
        }
        return DataRecords.withUses(data, uses).toBuilder().setShared(shared).build();
    }
}
