package io.skep.cli.container;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep cp}: copies files between this computer and a service's containers. */
@Command(
        name = "cp",
        description = {
            "Copy files between this computer and a service's containers.",
            "It reads from the first replica, and writes to all. Files outside volumes are lost when a task is replaced."
        },
        footer = {"skep cp web:/etc/nginx/nginx.conf .", "skep cp photos/. web:/data"},
        mixinStandardHelpOptions = true)
public final class CopyCommand implements Callable<Integer> {
    /** On Windows, one letter is a drive. */
    private static final Pattern REMOTE =
            Pattern.compile("\\w[\\w.-]" + (File.separatorChar == '/' ? "*" : "+") + ":.*", Pattern.DOTALL);

    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private ReplicaOption replica = new ReplicaOption();

    @Option(
            names = {"-a", "--archive"},
            description = "Keep the files' user and group IDs")
    private boolean keepsOwners;

    @Option(
            names = {"-L", "--follow-link"},
            description = "If SOURCE is a symbolic link, copy its target")
    private boolean followsLink;

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description =
                    "SERVICE:PATH, a local path, or - for a tar archive on standard input; DIR/. is a directory's content")
    private String source = "";

    @Parameters(
            index = "1",
            paramLabel = "DESTINATION",
            description = "SERVICE:PATH, a local path, or - for a tar archive on standard output")
    private String destination = "";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    public CopyCommand(CommandContext context) {
        this.context = context;
    }

    @Override
    public Integer call() throws IOException {
        boolean downloads = REMOTE.matcher(source).matches();
        String[] remote = (downloads ? source : destination).split(":", 2);
        if (downloads == REMOTE.matcher(destination).matches()
                || remote[1].isEmpty()
                || source.isEmpty()
                || destination.isEmpty()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "expected one SERVICE:PATH and one local path; start a local path that has a colon with ./");
        }
        LocalArchive archive = new LocalArchive(keepsOwners, this::warn);
        try (ApiClient api = daemon.reusingApi()) {
            for (ReplicaOption.Replica each : replicas(api, remote[0], downloads)) {
                ContainerCopy copy = new ContainerCopy(api, each, archive, followsLink);
                if (downloads) {
                    copy.download(remote[1], destination);
                } else {
                    copy.upload(source, remote[1]);
                }
            }
        }
        return 0;
    }

    private List<ReplicaOption.Replica> replicas(ApiClient api, String name, boolean downloads) throws IOException {
        ServiceResolver resolver = project.resolver(context, api);
        List<ReplicaOption.Replica> all = replica.runningOrLatest(resolver, resolver.resolve(name));
        ReplicaOption.Replica first = ReplicaOption.firstReachable(api, all);
        if (!first.running()) {
            requireCurrentVolumes(api, first);
        }
        if (downloads) {
            return List.of(first);
        }
        if (source.equals(ContainerCopy.STREAM) && all.size() > 1) {
            throw new IOException(
                    "standard input can go to only one of the " + all.size() + " replicas; choose it with --index");
        }
        for (ReplicaOption.Replica each : all) {
            ReplicaOption.firstReachable(api, List.of(each));
        }
        if (!first.running()) {
            warn(first.name() + " is not running, and its next container keeps only the files in volumes");
        }
        return all;
    }

    /** A container that has exited does not follow a volume's move, and has no lease on a shared one. */
    private static void requireCurrentVolumes(ApiClient api, ReplicaOption.Replica exited) throws IOException {
        for (JsonView mount : api.get(exited.path() + "/json").list("Mounts")) {
            String name = mount.text("Name");
            VolumeDetails volume = name.isEmpty() ? null : api.find(VolumeRoutes.INSPECT.at(name));
            if (volume != null
                    && (volume.kind() == VolumeDetails.Kind.SHARED
                            || !List.of("", exited.nodeId()).contains(volume.ownerId()))) {
                throw new IOException(exited.name() + " is not running, and its last container no longer has volume "
                        + name + "; start the service, or pipe the files through skep run");
            }
        }
    }

    private void warn(String warning) {
        context.err().println("WARNING: " + warning);
    }
}
