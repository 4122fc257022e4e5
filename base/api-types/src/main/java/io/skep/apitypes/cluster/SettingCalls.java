package io.skep.apitypes.cluster;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** What a manager asks a node about a setting. */
public final class SettingCalls {
    public static final String PREFIX = "/skep/pending/";

    /** Takes the wanted part of the cluster object. */
    public static final ApiRoute<Digests, None, NodeProgress> PROGRESS = ApiRoute.of("POST", PREFIX + "{setting}")
            .withQuery(Digests.class)
            .takesBytes("application/x-protobuf")
            .returns(NodeProgress.class);

    /** The digests of what the node's proxy should have; empty if that does not matter. */
    public record Digests(String certificates, String logins) {}

    /** Whether waiting is pointless, and why the setting is not in effect. */
    public record NodeProgress(boolean finished, String reason) {}

    private SettingCalls() {}
}
