package io.skep.cli.container;

import io.skep.apitypes.service.ServiceRoutes;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The arguments of {@code skep cp} and {@code skep compose cp}, and the choice of the containers to copy with. */
public final class CopyOptions {
    /** On Windows, one letter is a drive. */
    private static final Pattern REMOTE =
            Pattern.compile("\\w[\\w.-]" + (File.separatorChar == '/' ? "*" : "+") + ":.*", Pattern.DOTALL);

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

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec = CommandSpec.create();

    /**
     * The side of a copy that is in the cluster.
     *
     * @param givenPath the path as it was typed, which names a download
     */
    public record Remote(String service, String path, String givenPath, boolean isSource) {}

    public String source() {
        return source;
    }

    public String destination() {
        return destination;
    }

    public boolean namesService() {
        return REMOTE.matcher(source).matches() || REMOTE.matcher(destination).matches();
    }

    /** Returns the argument of the form {@code SERVICE:PATH}. */
    public Remote remote() {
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

        return new Remote(remote[0], remote[1], remote[1], downloads);
    }

    /** Copies with the running containers of a service, or else with its latest one. */
    public void copy(
            ApiClient api, ServiceResolver resolver, ServiceTarget target, Remote remote, Consumer<String> warnings)
            throws IOException {
        for (ReplicaOption.Replica each : replicas(api, resolver, target, remote.isSource(), warnings)) {
            copy(api, each, remote, warnings);
        }
    }

    /** Copies with a container that is created for it and never started, and so has the service's present mounts. */
    public void copyWithoutTask(ApiClient api, ServiceTarget target, Remote remote, Consumer<String> warnings)
            throws IOException, InterruptedException {
        ApiRequest request = ApiRequest.post(ServiceRoutes.RUN.at(target.name()).uri(), Map.of());
        try (OneOffConnection task = new OneOffConnection(UpgradedConnection.open(api, request), warnings)) {
            ProcessSession.await(CompletableFuture.anyOf(task.prepared, task.ended));
            if (task.ended.isDone()) {
                throw new IOException("failed to create a container of service " + target.name() + ": "
                        + ProcessSession.await(task.ended).error());
            }
            copy(
                    api,
                    new ReplicaOption.Replica(target.name(), "/containers/" + task.prepared.join(), "", false),
                    remote,
                    warnings);
        }
    }

    /** Writes to the running one-off containers of a service. */
    public void copyToOneOffs(ApiClient api, ServiceTarget target, Remote remote, Consumer<String> warnings)
            throws IOException {
        for (JsonView task : api.list("/tasks" + ApiRequest.filters(Map.of("runtime", List.of("one-off"))))) {
            if (task.text("Name").startsWith(target.name() + ".run.")
                    && task.text("Status", "State").equals("running")) {
                String path = "/containers/" + task.text("Status", "ContainerStatus", "ContainerID");
                copy(
                        api,
                        new ReplicaOption.Replica(task.text("Name"), path, task.text("NodeID"), true),
                        remote,
                        warnings);
            }
        }
    }

    /** Returns whether {@code --index} names another replica than the first. */
    public boolean namesLaterReplica() {
        return spec.findOption("--index").getValue() instanceof Integer index && index > 1;
    }

    private void copy(ApiClient api, ReplicaOption.Replica container, Remote remote, Consumer<String> warnings)
            throws IOException {
        ContainerCopy copy = new ContainerCopy(api, container, new LocalArchive(keepsOwners, warnings), followsLink);
        if (remote.isSource()) {
            copy.download(remote.path(), remote.givenPath().replace(File.separatorChar, '/'), destination);
        } else {
            copy.upload(source, remote.path());
        }
    }

    private List<ReplicaOption.Replica> replicas(
            ApiClient api, ServiceResolver resolver, ServiceTarget target, boolean downloads, Consumer<String> warnings)
            throws IOException {
        List<ReplicaOption.Replica> all = replica.runningOrLatest(resolver, target);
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
            warnings.accept(first.name() + " is not running, and its next container keeps only the files in volumes");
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
}
