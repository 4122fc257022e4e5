package io.skep.engine.gate;

import io.skep.common.text.ShellWords;
import io.skep.engine.gate.DataLocations.Location;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.wire.StackClaim;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Refuses a container of Docker Compose that would write to the data of the stack that its project has become. Any
 * other project may share that data, as a backup tool or a media library does.
 */
final class StackDataRule implements StartRule {
    private static final String LABEL = "com.docker.compose.";

    /** The programs that scripts start with {@code docker compose run} to back up or restore a running app. */
    private static final Pattern TOOL = Pattern.compile(
            "tar|gzip|gunzip|zstd|rsync|restic|ls|cat|du|psql"
                    + "|pg_(dump|dumpall|restore|isready|basebackup)|(redis|valkey)-cli|mysql(dump)?|mariadb(-dump)?|mongodump");

    private final StackClaimStore claims;
    private final DataLocations locations;

    StackDataRule(StackClaimStore claims, DataLocations locations) {
        this.claims = claims;
        this.locations = locations;
    }

    @Override
    public List<StartRefusal> check(ContainerRecord container, List<ContainerRecord> others) {
        Map<String, String> labels = container.getConfig().getLabelsMap();
        // An image that Compose has built has the labels of the project and the service, but not these.
        boolean fromCompose = labels.containsKey(LABEL + "container-number") || labels.containsKey(LABEL + "oneoff");
        if (!fromCompose || Writers.isTask(container) || isOneOffTool(container)) {
            return List.of();
        }
        List<StackClaim> all = claims.read().getClaimsList();
        List<String> stacks = all.stream()
                .filter(claim -> isOfProject(claim, labels))
                .map(StackClaim::getStack)
                .toList();
        List<StackClaim> ofProject =
                all.stream().filter(claim -> stacks.contains(claim.getStack())).toList();
        return ofProject.isEmpty()
                ? List.of()
                : Writers.mounts(container).stream()
                        .flatMap(mount -> check(mount, ofProject))
                        .toList();
    }

    private static boolean isOneOffTool(ContainerRecord container) {
        List<ContainerCommand> commands = ContainerCommand.of(container.getConfig());
        return container.getConfig().getLabelsOrDefault(LABEL + "oneoff", "").equalsIgnoreCase("true")
                && commands.stream()
                        .anyMatch(command -> TOOL.matcher(command.program()).matches())
                && DatabaseServer.startedBy(container.getConfig()).isEmpty();
    }

    /** A stack that was deployed with {@code -p} has another name than Compose derives from its directory. */
    private boolean isOfProject(StackClaim claim, Map<String, String> labels) {
        if (asProjectName(claim.getStack()).equals(labels.get(LABEL + "project"))) {
            return true;
        }
        String directory = labels.getOrDefault(LABEL + "project.working_dir", "");
        return claim.getService().equals(labels.get(LABEL + "service"))
                && directory.matches("/[^\\x00]*")
                && !claim.getProjectDirectory().isEmpty()
                && locations.of(directory).isSameAs(locations.of(claim.getProjectDirectory()));
    }

    /** A stack's name may have capital letters and dots, which Compose drops. */
    static String asProjectName(String stack) {
        return stack.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9_-]", "");
    }

    private Stream<StartRefusal> check(MountPoint mount, List<StackClaim> ofProject) {
        Location written = locations.of(mount, "");
        return ofProject.stream()
                .filter(claim ->
                        claim.getSourcesList().stream().map(locations::of).anyMatch(written::overlaps))
                .limit(1)
                .map(claim -> new StartRefusal(
                        StartRefusal.Reason.STACK_DATA,
                        mount,
                        "this project is stack " + claim.getStack() + " now, and " + Writers.title(mount)
                                + " has its data; use skep compose in place of docker compose, or return the stack to"
                                + " Docker Compose with: skep cluster leave --stack "
                                + ShellWords.quote(claim.getStack())));
    }
}
