package io.skep.api.follow;

import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;
import io.skep.apitypes.follow.ClusterRecipient;
import io.skep.apitypes.follow.FollowRequest;
import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.follow.FollowedStackDetails;
import io.skep.apitypes.json.JsonEnums;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.Identifiers;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.Lookups;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.FollowedStack;
import io.skep.wire.UpdateFollowedStacks;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/** {@code /skep/followed-stacks} and {@code /skep/age-recipient}: deployment from git. A Skep extension. */
public final class FollowEndpoints {

    private final ClusterProvider asCaller;
    private final ClusterProvider unfiltered;

    /** @param unfiltered provides the access rules, the complete specs and the age key */
    public FollowEndpoints(ClusterProvider asCaller, ClusterProvider unfiltered) {
        this.asCaller = asCaller;
        this.unfiltered = unfiltered;
    }

    public void addTo(Router router) {
        router.add(FollowRoutes.LIST, _ -> list());
        router.add(FollowRoutes.INSPECT, call -> inspect(call.path("name")));
        router.add(FollowRoutes.FOLLOW, this::follow);
        router.add(FollowRoutes.UNFOLLOW, call -> execute(change(call).setUnfollow(true)));
        router.add(
                FollowRoutes.SYNC,
                call -> execute(change(call)
                        .setSync(UpdateFollowedStacks.Sync.newBuilder()
                                .setForce(call.strictQuery().force())
                                .setResume(true))));
        router.add(FollowRoutes.AGE_RECIPIENT, _ -> recipient());
    }

    private List<FollowedStackDetails> list() {
        Collection<FollowedStack> stacks =
                asCaller.cluster().read().followedStacks().values();
        ClusterState state = unfiltered.cluster().localState();
        return stacks.stream()
                .sorted(Comparator.comparing(FollowedStack::getId))
                .map(stack -> FollowedStackJson.describe(state, stack, false))
                .toList();
    }

    private FollowedStackDetails inspect(String name) {
        FollowedStack stack = FollowedStacks.require(asCaller.cluster().read(), name);
        return FollowedStackJson.describe(unfiltered.cluster().localState(), stack, true);
    }

    private PutResult follow(TypedCall<DryRunQuery, FollowRequest, PutResult> call) {
        Command command = Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateFollowedStacks(change(call)
                        .setFollow(UpdateFollowedStacks.Follow.newBuilder()
                                .setSettings(FollowedStackJson.read(call.body()))
                                .setWebhookToken(Identifiers.next(new SecureRandom()))))
                .build();
        ClusterAccess cluster = asCaller.cluster();
        CommandResult result =
                call.strictQuery().dryRun() ? cluster.dryRun(cluster.now()).execute(command) : cluster.execute(command);
        return new PutResult(Objects.requireNonNull(JsonEnums.find(PutResult.Change.class, result.getId())));
    }

    private static UpdateFollowedStacks.Builder change(TypedCall<?, ?, ?> call) {
        return UpdateFollowedStacks.newBuilder().setStack(call.path("name"));
    }

    private None execute(UpdateFollowedStacks.Builder change) {
        asCaller.execute(command -> command.setUpdateFollowedStacks(change));
        return None.NONE;
    }

    private ClusterRecipient recipient() throws IOException {
        if (ageIdentity().isEmpty()) {
            unfiltered.execute(command -> command.setUpdateFollowedStacks(UpdateFollowedStacks.newBuilder()
                    .setCreateAgeIdentity(AgePrivateKey.generate().fileText())));
        }
        String recipient =
                AgePrivateKey.parseFile(ageIdentity()).getFirst().publicKey().text();
        return new ClusterRecipient(recipient);
    }

    private String ageIdentity() {
        return Lookups.requireCluster(unfiltered.cluster().read()).getAgeIdentity();
    }
}
