package io.skep.api.follow;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.Identifiers;
import io.skep.control.follow.FollowedStacks;
import io.skep.control.model.Lookups;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.FollowedStack;
import io.skep.wire.UpdateFollowedStacks;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.Comparator;
import java.util.UUID;

/** {@code /skep/followed-stacks} and {@code /skep/age-recipient}: deployment from git. A Skep extension. */
public final class FollowEndpoints {
    private static final String PATH = "/skep/followed-stacks";

    private final ClusterProvider asCaller;
    private final ClusterProvider unfiltered;

    /** @param unfiltered provides the access rules, the complete specs and the age key */
    public FollowEndpoints(ClusterProvider asCaller, ClusterProvider unfiltered) {
        this.asCaller = asCaller;
        this.unfiltered = unfiltered;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> list());
        router.add("GET", PATH + "/{name}", this::inspect);
        router.add("PUT", PATH + "/{name}", this::follow);
        router.add("DELETE", PATH + "/{name}", call -> execute(change(call).setUnfollow(true), 204));
        router.add(
                "POST",
                PATH + "/{name}/sync",
                call -> execute(
                        change(call)
                                .setSync(UpdateFollowedStacks.Sync.newBuilder()
                                        .setForce(call.strictFlag("force"))
                                        .setResume(true)),
                        202));
        router.add("POST", "/skep/age-recipient", _ -> recipient());
    }

    private Reply list() {
        Collection<FollowedStack> stacks =
                asCaller.cluster().read().followedStacks().values();
        ClusterState state = unfiltered.cluster().localState();
        return Reply.json(JsonOut.array(
                stacks.stream()
                        .sorted(Comparator.comparing(FollowedStack::getId))
                        .toList(),
                (out, stack) -> FollowedStackJson.write(out, state, stack, false)));
    }

    private Reply inspect(Call call) {
        FollowedStack stack = FollowedStacks.require(asCaller.cluster().read(), call.path("name"));
        return Reply.json(JsonOut.object(
                out -> FollowedStackJson.write(out, unfiltered.cluster().localState(), stack, true)));
    }

    private Reply follow(Call call) {
        Command command = Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateFollowedStacks(change(call)
                        .setFollow(UpdateFollowedStacks.Follow.newBuilder()
                                .setSettings(FollowedStackJson.read(call.json()))
                                .setWebhookToken(Identifiers.next(new SecureRandom()))))
                .build();
        ClusterAccess cluster = asCaller.cluster();
        CommandResult result =
                call.strictFlag("dryRun") ? cluster.dryRun(cluster.now()).execute(command) : cluster.execute(command);
        return Reply.json(JsonOut.object(out -> out.text("Change", result.getId())));
    }

    private static UpdateFollowedStacks.Builder change(Call call) {
        return UpdateFollowedStacks.newBuilder().setStack(call.path("name"));
    }

    private Reply execute(UpdateFollowedStacks.Builder change, int status) {
        asCaller.execute(command -> command.setUpdateFollowedStacks(change));
        return Reply.empty(status);
    }

    private Reply recipient() throws IOException {
        if (ageIdentity().isEmpty()) {
            unfiltered.execute(command -> command.setUpdateFollowedStacks(UpdateFollowedStacks.newBuilder()
                    .setCreateAgeIdentity(AgePrivateKey.generate().fileText())));
        }
        String recipient =
                AgePrivateKey.parseFile(ageIdentity()).getFirst().publicKey().text();
        return Reply.json(JsonOut.object(out -> out.text("Recipient", recipient)));
    }

    private String ageIdentity() {
        return Lookups.requireCluster(unfiltered.cluster().read()).getAgeIdentity();
    }
}
