package io.skep.api.engine;

import io.skep.api.http.Filters;
import io.skep.apitypes.ApiException;
import io.skep.common.container.ProjectMember;
import io.skep.common.text.ShellWords;
import io.skep.engine.Engine;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.wire.StackClaim;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The entries that Docker Compose gets for the services of a stack that its project has become. Each request for one
 * fails and names {@code skep compose}. With an empty list, {@code docker compose stop} would succeed and stop nothing.
 *
 * <p>The list itself must not fail: {@code docker compose run} sends the same requests, and backup scripts use it. In a
 * list that includes one-off containers, the entries are running ones of that kind. {@code run} and {@code up} ignore
 * those, while {@code down --remove-orphans}, {@code kill} and {@code ps --all} act on them.
 */
final class StackPlaceholders {
    private static final String PROJECT_FILTER = ProjectMember.PROJECT + "=";
    private static final String HASH = "com.docker.compose.config-hash";
    private static final String NO_ONE_OFF_FILTER = ProjectMember.ONE_OFF + "=False";
    private static final String ONLY_ONE_OFF_FILTER = ProjectMember.ONE_OFF + "=True";

    /** No container can have a colon in its name. */
    private static final String ID_PREFIX = "skep-stack:";

    private StackPlaceholders() {}

    /** Returns nothing unless the filters are those of Compose, and it has no container of that project to act on. */
    static List<ContainerRecord> matching(Engine engine, ContainerFilters filters) {
        Set<String> labels = filters.values().get("label");
        if (!filters.values().values().keySet().equals(Set.of("label"))
                || !labels.contains(HASH)
                || labels.contains(ONLY_ONE_OFF_FILTER)) {
            return List.of();
        }
        boolean oneOff = !labels.contains(NO_ONE_OFF_FILTER);
        return labels.stream()
                .filter(label -> label.startsWith(PROJECT_FILTER))
                .map(label -> label.substring(PROJECT_FILTER.length()))
                .filter(project -> !hasContainer(engine, project))
                .flatMap(project ->
                        engine.stackClaims().ofProject(project).stream().map(claim -> of(project, claim, oneOff)))
                .filter(filters::matches)
                .toList();
    }

    private static boolean hasContainer(Engine engine, String project) {
        Filters own = new Filters(Map.of("label", Set.of(PROJECT_FILTER + project, HASH, NO_ONE_OFF_FILTER)));
        return engine.containers()
                        .find(record ->
                                own.matchesLabels("label", record.getConfig().getLabelsMap()))
                != null;
    }

    private static ContainerRecord of(String project, StackClaim claim, boolean oneOff) {
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setId(ID_PREFIX + claim.getStack() + ":" + claim.getService())
                .setName(project + "-" + claim.getService() + "-1");
        record.getStateBuilder().setStatus(ContainerStatus.RUNNING);
        record.getConfigBuilder()
                .putLabels(ProjectMember.PROJECT, project)
                .putLabels(ProjectMember.SERVICE, claim.getService())
                .putLabels(ProjectMember.NUMBER, "1")
                .putLabels(ProjectMember.ONE_OFF, oneOff ? "True" : "False")
                .putLabels(HASH, "");
        return record.build();
    }

    /** @throws ApiException 409 if the reference is the ID of a placeholder */
    static void reject(String reference) {
        if (reference.startsWith(ID_PREFIX)) {
            String stack = reference.substring(ID_PREFIX.length()).split(":", 2)[0];
            throw new ApiException(
                    409,
                    "this project is stack " + stack + " now, whose containers Docker Compose cannot"
                            + " manage; use skep compose in place of docker compose, or return the stack to Docker Compose with:"
                            + " skep cluster leave --stack " + ShellWords.quote(stack));
        }
    }
}
