package io.skep.cli.ps;

import io.skep.cli.service.ServiceTarget;
import io.skep.common.container.ComposeNames;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.SpecEdits;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A replica of a service, a one-off task, or a container without a task.
 *
 * @param service empty for a container without a task
 * @param task also empty for a replica that has never started
 * @param summary from {@code GET /containers/json}; empty until the container exists
 * @param replaced whether its next task is about to start
 */
public record ListedContainer(JsonView service, long slot, JsonView task, JsonView summary, boolean replaced) {
    private static final Pattern HEALTH = Pattern.compile("\\((?:health: )?(starting|healthy|unhealthy)\\)");
    private static final Pattern EXIT_CODE = Pattern.compile("^(?:Exited|Restarting) \\((-?[0-9]{1,10})\\)");

    /** Returns the ID of the container, or else of its task or service. Commands resolve all three. */
    public String id() {
        return firstOf(
                summary.text("Id"),
                task.text("Status", "ContainerStatus", "ContainerID"),
                task.text("ID"),
                service.text("ID"));
    }

    public String name() {
        if (!service.has("ID")) {
            return String.join(",", summary.strings("Names")).replace("/", "");
        }
        return isOneOff()
                ? firstOf(
                        task.text("Labels", SkepLabel.CONTAINER_NAME.key()),
                        ComposeNames.prefix(service.at("Spec")) + "run-" + shortId(task.text("ID")))
                : ComposeNames.container(service.at("Spec"), slot);
    }

    static String shortId(String id) {
        return id.substring(0, Math.min(id.length(), 12));
    }

    public boolean isOneOff() {
        return task.has("ID") && task.text("ServiceID").isEmpty();
    }

    public ServiceTarget owner() {
        return new ServiceTarget(service, null);
    }

    /** Returns Docker's word for its state, such as {@code running} or {@code exited}. */
    public String state() {
        String state = firstOf(
                summary.text("State"),
                task.has("Status", "ContainerStatus") && DeployedService.hasEnded(task) ? "exited" : "created");
        return replaced && state.equals("exited") ? "restarting" : state;
    }

    /** Returns whether a listing shows it without {@code --all}. */
    public boolean isUp() {
        return state().matches("running|paused|restarting");
    }

    public boolean hasProcess() {
        return summary.text("State").matches("running|paused");
    }

    /** Returns {@code starting}, {@code healthy} or {@code unhealthy}; empty without a running health check. */
    public String health() {
        Matcher health = HEALTH.matcher(summary.text("Status"));
        return health.find() ? health.group(1) : "";
    }

    public long exitCode() {
        Matcher code = EXIT_CODE.matcher(summary.text("Status"));
        return code.find() ? Long.parseLong(code.group(1)) : task.number("Status", "ContainerStatus", "ExitCode");
    }

    String status() {
        String status =
                firstOf(summary.text("Status"), state().equals("created") ? "Created" : "Exited (" + exitCode() + ")");
        return replaced ? status.replaceFirst("^Exited", "Restarting") : status;
    }

    String image() {
        return firstOf(
                        task.text("Spec", SpecEdits.CONTAINER, "Image"),
                        service.text("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Image"),
                        summary.text("Image"))
                .split("@", 2)[0];
    }

    Instant createdAt() {
        return summary.has("Created")
                ? Instant.ofEpochSecond(summary.number("Created"))
                : Instant.parse(firstOf(task.text("CreatedAt"), service.text("UpdatedAt")));
    }

    public List<ListedPort> ports() {
        return hasProcess() ? ListedPort.of(isOneOff() ? JsonView.EMPTY : service, summary) : List.of();
    }

    /** Includes the labels by which scripts find a container of Compose. */
    Map<String, String> labels() {
        Map<String, String> labels = new TreeMap<>(
                summary.has("Labels")
                        ? summary.texts("Labels")
                        : service.texts("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Labels"));
        if (!owner().stack().isEmpty()) {
            labels.put("com.docker.compose.project", owner().stack());
            labels.put("com.docker.compose.service", owner().shortName());
            labels.put("com.docker.compose.container-number", Long.toString(ComposeNames.number(slot)));
            labels.put("com.docker.compose.oneoff", isOneOff() ? "True" : "False");
        }
        return labels;
    }

    /** Returns the name of each volume, and the source of each other mount. */
    public List<String> mounts() {
        return summary.list("Mounts").stream()
                .map(mount -> firstOf(mount.text("Name"), mount.text("Source")))
                .toList();
    }

    Set<String> networks() {
        return summary.fields("NetworkSettings", "Networks").keySet();
    }

    private static String firstOf(String... texts) {
        return Stream.of(texts).filter(text -> !text.isEmpty()).findFirst().orElse("");
    }
}
