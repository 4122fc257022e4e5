package io.skep.control.command;

import io.skep.common.image.ReferenceGrammar;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.RegistryNames;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxySettings;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import io.skep.wire.Service;
import io.skep.wire.UpdateRegistry;
import java.util.List;
import java.util.regex.Pattern;

/** Handles changes to the cluster registry's settings, tags and manifests. */
public final class RegistryCommands {
    private static final int IMAGES_MAX = 20_000;
    private static final int ENTRY_BYTES_MAX = 80 << 10;
    private static final int KEEP_DAYS_MAX = 36_500;
    private static final int NAME_LENGTH_MAX = 400;
    private static final int PORT_MAX = 65_535;
    private static final int UPSTREAMS_MAX = 32;
    private static final Pattern UPSTREAM = Pattern.compile("(?=.*[.:])[a-z0-9][a-z0-9.-]{0,99}(?::[0-9]{1,5})?");
    private static final Pattern NAME =
            Pattern.compile("[a-z0-9][a-z0-9._/-]*(?::" + ReferenceGrammar.TAG_SYNTAX + "|@sha256:[a-f0-9]{64})");

    public CommandResult update(Transaction transaction, UpdateRegistry change) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        switch (change.getChangeCase()) {
            case SETTINGS -> {
                check(transaction.state(), change.getSettings());
                return CommandResults.of(transaction.put(
                        Kind.CLUSTER,
                        cluster.toBuilder().setRegistry(change.getSettings()).build()));
            }
            case PUT -> put(transaction, cluster, change.getPut().getImagesList());
            case REMOVE -> change.getRemove().getIdsList().forEach(id -> transaction.remove(Kind.REGISTRY_IMAGE, id));
            case CHANGE_NOT_SET ->
                throw new CommandException(
                        Code.UNIMPLEMENTED,
                        "the leader does not support this registry change; run the same Skep version on all managers");
        }
        return CommandResults.ofId(cluster.getId());
    }

    private static void check(ClusterState state, Registry settings) {
        if (settings.getPort() < 1 || settings.getPort() > PORT_MAX) {
            throw invalid("invalid registry port: expected 1 to " + PORT_MAX);
        }
        if (settings.getKeepDays() > KEEP_DAYS_MAX) {
            throw invalid("invalid image retention: expected at most " + KEEP_DAYS_MAX
                    + " days, or 0 to keep images forever");
        }
        if (settings.getPullThroughCount() > UPSTREAMS_MAX) {
            throw invalid("the pull-through cache supports at most " + UPSTREAMS_MAX + " upstream registries");
        }
        for (String upstream : settings.getPullThroughList()) {
            if (!UPSTREAM.matcher(upstream).matches()) {
                throw invalid("invalid pull-through registry \"" + upstream
                        + "\": expected HOST[:PORT], such as docker.io or nas.home:5000");
            }
        }
        for (Service service : state.services().values()) {
            for (PortConfig port : service.getEndpoint().getPortsList()) {
                if (settings.getEnabled() && port.getPublishedPort() == settings.getPort()) {
                    throw new CommandException(
                            Code.FAILED_PRECONDITION,
                            "port " + settings.getPort() + " is already published by service "
                                    + service.getSpec().getAnnotations().getName()
                                    + "; choose another registry port with --port");
                }
            }
        }
        if (settings.getEnabled()) {
            BoundPortRules.checkRegistryPort(state, settings.getPort());
            ProxySettings proxy = RouteTable.settings(state);
            if (proxy.getEnabled() && RouteTable.ports(proxy).contains(settings.getPort())) {
                throw invalid("port " + settings.getPort()
                        + " is already in use by the HTTPS proxy; choose another registry port with --port");
            }
        }
    }

    private static void put(Transaction transaction, Cluster cluster, List<RegistryImage> images) {
        if (!cluster.getRegistry().getEnabled()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "the cluster registry is not enabled; an administrator can enable it with \"skep registry up\"");
        }
        for (RegistryImage image : images) {
            String id = image.getId();
            if (id.length() > NAME_LENGTH_MAX || !NAME.matcher(id).matches()) {
                throw invalid("invalid image name \"" + id + "\": expected REPOSITORY:TAG or REPOSITORY@DIGEST");
            }
            if (RegistryNames.isDigest(id) && !RegistryNames.reference(id).equals(image.getDigest())) {
                throw invalid("image " + id + " does not match its manifest digest " + image.getDigest());
            }
            if (transaction.state().registryImages().size() >= IMAGES_MAX
                    && transaction.state().registryImages().get(id) == null) {
                throw new CommandException(
                        Code.RESOURCE_EXHAUSTED,
                        "registry limit of " + IMAGES_MAX + " tags and manifests reached; remove some with"
                                + " \"skep registry rm\", or set a retention period"
                                + " with \"skep registry up --keep DAYS\"");
            }
            if (image.getSerializedSize() > ENTRY_BYTES_MAX) {
                throw invalid("the registry entry for " + id + " is larger than " + ENTRY_BYTES_MAX
                        + " bytes; push a manifest with fewer annotations or entries");
            }
            renewReplaced(transaction, image);
            transaction.put(Kind.REGISTRY_IMAGE, image);
        }
    }

    /**
     * Touches a manifest whose tag moves to another one, which starts its week of retention in {@code RegistryExpiry}.
     */
    private static void renewReplaced(Transaction transaction, RegistryImage image) {
        RegistryImage before = transaction.state().registryImages().get(image.getId());
        if (before == null || before.getDigest().equals(image.getDigest())) {
            return;
        }
        RegistryImage replaced = transaction
                .state()
                .registryImages()
                .get(RegistryNames.of(RegistryNames.repository(image.getId()), before.getDigest()));
        if (replaced != null) {
            transaction.put(Kind.REGISTRY_IMAGE, replaced);
        }
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
