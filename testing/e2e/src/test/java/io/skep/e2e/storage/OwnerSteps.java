package io.skep.e2e.storage;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The commands of each {@link OwnerAction}. */
final class OwnerSteps {
    private static final Pattern RENAME_ADVICE = Pattern.compile("skep (volume rename [\\w.-]+ [\\w.-]*\\w)");

    private final LedgerCluster cluster;
    private final LedgerOwner owner;
    private final LedgerClient client;
    private final OwnerChecks checks;
    private final DataOperations operations;
    private int names;

    OwnerSteps(
            LedgerCluster cluster,
            LedgerOwner owner,
            LedgerClient client,
            OwnerChecks checks,
            DataOperations operations) {
        this.cluster = cluster;
        this.owner = owner;
        this.client = client;
        this.checks = checks;
        this.operations = operations;
    }

    /**
     * An action whose targets have been chosen.
     *
     * @param finish ends a downtime that the owner asked for; the other action of a pair begins before it
     * @param undo what the owner does once the outage is reported, or the application answers
     */
    record Steps(Runnable begin, Optional<Supplier<Shell.Result>> finish, Runnable undo) {
        Steps(Runnable begin) {
            this(begin, () -> {});
        }

        Steps(Runnable begin, Optional<Supplier<Shell.Result>> finish) {
            this(begin, finish, () -> {});
        }

        Steps(Runnable begin, Runnable undo) {
            this(begin, Optional.empty(), undo);
        }
    }

    private record Container(LabHost host, String id) {}

    /** Finds the containers and nodes of a round's actions, while the cluster is still healthy. */
    List<Steps> prepare(List<OwnerAction> round) {
        // Preparing an import or a run stops the database.
        Map<OwnerAction, List<Container>> containers = round.stream()
                .distinct()
                .collect(Collectors.toMap(action -> action, action -> containers(service(action))));
        return round.stream()
                .map(action -> prepare(action, Objects.requireNonNull(containers.get(action))))
                .toList();
    }

    private static String service(OwnerAction action) {
        return LedgerOwner.STACK + "_"
                + (action.isOnData() || action.variant().equals("database") ? "database" : "web");
    }

    private Steps prepare(OwnerAction action, List<Container> containers) {
        String service = service(action);
        LabHost node = containers.getFirst().host();
        List<LabHost> all = cluster.lab().hosts();
        Supplier<Shell.Result> deploy =
                action.variant().equals("docker") ? owner::deployWithDocker : owner::deployWithSkep;
        return switch (action.kind()) {
            case RESTART -> new Steps(each(containers, "restart"));
            case STOP -> new Steps(each(containers, "stop"));
            case KILL -> new Steps(each(containers, "kill"));
            case REMOVE_CONTAINER -> new Steps(each(containers, "rm", "--force"));
            case RENAME_CONTAINER ->
                new Steps(() -> containers.forEach(
                        each -> owner.docker(each.host(), "rename", each.id(), "renamed" + ++names)));
            case PAUSE -> new Steps(each(containers, "pause"), each(containers, "unpause"));
            case DISCONNECT -> disconnect(service, containers, LedgerOwner.STACK + "_default");
            case DISCONNECT_INGRESS -> disconnect(service, containers, "ingress");
            case SCALE -> new Steps(() -> scale(service, containers.size() % 3 + 1));
            case SCALE_TO_ZERO -> new Steps(() -> scale(service, 0), Optional.of(() -> scale(service, 1)));
            case FORCE_UPDATE -> new Steps(() -> update(service, "--force"));
            case WRONG_PROXY_PORT ->
                new Steps(
                        () -> update(service, "--label-add=io.skep.proxy.port=8001"),
                        () -> LedgerOwner.insist(() -> update(service, "--label-add=io.skep.proxy.port=8000")));
            case PRUNE ->
                new Steps(() ->
                        all.forEach(host -> owner.docker(host, "system", "prune", "--all", "--force", "--volumes")));
            case DRAIN -> new Steps(() -> owner.drain(node), owner::activateAll);
            case RESTART_DAEMON -> new Steps(() -> owner.restartDaemon(node));
            case REBOOT ->
                new Steps(() -> {
                    owner.shutDown(node);
                    owner.switchOn(List.of(node));
                });
            // The campaign switches every host on before it undoes anything.
            case NODE_OFF -> new Steps(() -> owner.switchOff(List.of(node)));
            case POWER_CUT ->
                new Steps(() -> {
                    owner.switchOff(all);
                    owner.switchOn(all);
                });
            case DATA -> operations.prepare(action.activity(), node);
            case DEPLOY -> new Steps(() -> owner.useVolume(owner.volume()), Optional.of(deploy));
            case REMOVE_AND_DEPLOY ->
                new Steps(() -> owner.skep("stack", "rm", "--timeout=30s", LedgerOwner.STACK), Optional.of(deploy));
            case RENAME_VOLUME -> new Steps(this::renameVolume, Optional.of(deploy));
            case MISTYPE_VOLUME -> mistypeVolume(deploy);
            case NEW_VOLUME -> new Steps(() -> changeVolume(Set.of()), Optional.of(deploy));
        };
    }

    private List<Container> containers(String service) {
        List<Container> containers = cluster.lab().hosts().stream()
                .flatMap(host ->
                        host
                                .docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                                .lines()
                                .stream()
                                .map(id -> new Container(host, id)))
                .toList();
        if (containers.isEmpty()) {
            throw new AssertionError(service + " has no container");
        }
        return containers;
    }

    private Runnable each(List<Container> containers, String... command) {
        return () -> containers.forEach(container -> owner.docker(
                container.host(),
                Stream.concat(Stream.of(command), Stream.of(container.id())).toArray(String[]::new)));
    }

    private Steps disconnect(String service, List<Container> containers, String network) {
        return new Steps(each(containers, "network", "disconnect", "--force", network), () -> {
            if (!checks.silentEntrances().isEmpty()) {
                LedgerOwner.insist(() -> update(service, "--force"));
            }
        });
    }

    private Shell.Result scale(String service, int replicas) {
        return owner.docker("service", "scale", "--detach", service + "=" + replicas);
    }

    private Shell.Result update(String service, String flag) {
        return owner.docker("service", "update", "--detach", "--no-resolve-image", flag, service);
    }

    /** Edits the file, and returns the command with which {@code skep stack diff} offers to keep the data. */
    private Optional<String> editVolume(String former) {
        owner.useVolume("data" + ++names);
        Shell.Result diff = owner.diff();
        Matcher advice = RENAME_ADVICE.matcher(diff.out() + diff.err());
        if (advice.find()) {
            return Optional.of(advice.group(1).strip());
        } else if (diff.out().isBlank()) {
            // It failed, for example without a quorum, and a careful owner deploys nothing unseen.
            owner.useVolume(former);
        }
        return Optional.empty();
    }

    /** If the advised command is refused, the owner keeps the former name. */
    private void renameVolume() {
        String former = owner.volume();
        editVolume(former).ifPresent(command -> {
            if (owner.skep(command.split(" +", -1)).status() != 0) {
                owner.useVolume(former);
            }
        });
    }

    private void changeVolume(Set<Long> kept) {
        editVolume(owner.volume()).ifPresent(_ -> checks.expectOtherData(kept));
    }

    private Steps mistypeVolume(Supplier<Shell.Result> deploy) {
        String former = owner.volume();
        return new Steps(() -> changeVolume(client.acknowledged()), Optional.of(deploy), () -> {
            owner.useVolume(former);
            LedgerOwner.insist(deploy);
        });
    }
}
