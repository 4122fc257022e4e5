package io.skep.api.swarm;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.common.json.JsonView;
import io.skep.manager.DryRun;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/** Validates stacks as the leader of a new cluster would, before that cluster exists. */
public final class OfflineStackCheck {
    private OfflineStackCheck() {}

    /** Returns a blocker for each object of a {@link StackCheckRequest} that would be rejected. */
    public static List<Finding> run(JsonView json) throws IOException {
        StackCheckRequest request = JsonDecoder.read(StackCheckRequest.class, json);
        return StackCheckEndpoints.rejections(DryRun.ofNewCluster(Instant.now()), request).stream()
                .map(rejection -> AdoptionFindings.blocker(
                        FindingCode.ADOPTION_PROJECT_UNSUPPORTED,
                        "the cluster would reject " + rejection.kind() + " " + rejection.name() + ": "
                                + rejection.message()))
                .toList();
    }
}
