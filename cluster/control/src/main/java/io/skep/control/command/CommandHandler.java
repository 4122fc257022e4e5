package io.skep.control.command;

import io.skep.control.cluster.NodeLiveness;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.move.MoveCommands;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.protect.ProtectionCommands;
import io.skep.control.data.volume.KeptImageVolumes;
import io.skep.control.deployment.image.ImageWatches;
import io.skep.control.deployment.update.DirectChanges;
import io.skep.control.deployment.update.StackLock;
import io.skep.control.deployment.update.StackUpdateCommands;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.IdSource;
import io.skep.control.model.NodeVersions;
import io.skep.control.model.ObjectLabels;
import io.skep.control.network.certificate.ProxyCertificateCommands;
import io.skep.control.network.proxy.ProjectResolver;
import io.skep.control.network.proxy.ProxyCommands;
import io.skep.control.service.balance.BalanceCommands;
import io.skep.control.service.oneoff.OneOffCommands;
import io.skep.control.service.rotation.RotationCommands;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Authorizes and validates commands on the leader and writes their changes to the transaction. */
public final class CommandHandler {
    private static final Logger LOG = LoggerFactory.getLogger(CommandHandler.class);

    private final NodeLiveness liveness;
    private final ServiceCommands services;
    private final NodeCommands nodes;
    private final ClusterCommands cluster;
    private final NetworkCommands networks;
    private final SecretConfigCommands data;
    private final OneOffCommands oneOffs;
    private final RotationCommands rotations;
    private final CertificateCommands certificates;
    private final AccessCommands access = new AccessCommands();
    private final RegistryCommands registry = new RegistryCommands();
    private final VolumeCommands volumes;
    private final ProtectionCommands protections;
    private final MoveCommands moves;
    private final ActivityLeases leases;
    private final BackupCommands backups;
    private final StackUpdateCommands stackUpdates;
    private final DirectChanges directChanges;
    private final TaskStatusCommands reports = new TaskStatusCommands();

    /** Creates a handler that shares no node versions with a leader's loops. */
    public CommandHandler(IdSource ids, NodeLiveness liveness, Supplier<List<Member>> members) {
        this(ids, liveness, new NodeVersions(), members);
    }

    public CommandHandler(
            IdSource ids, NodeLiveness liveness, NodeVersions nodeVersions, Supplier<List<Member>> members) {
        this.liveness = liveness;
        services = new ServiceCommands(ids);
        nodes = new NodeCommands(liveness, nodeVersions, members);
        networks = new NetworkCommands(ids);
        cluster = new ClusterCommands(ids, networks);
        data = new SecretConfigCommands(ids);
        oneOffs = new OneOffCommands(ids, ServiceCommands::checkedVariant);
        rotations = new RotationCommands(ids);
        certificates = new CertificateCommands(ids);
        volumes = new VolumeCommands(ids);
        protections = new ProtectionCommands(ids);
        leases = new ActivityLeases(ids);
        backups = new BackupCommands(ids);
        stackUpdates = new StackUpdateCommands(ids, this::handleForUpdate);
        directChanges = new DirectChanges(ids);
        moves = new MoveCommands(ids, NodeFit.RULES);
    }

    /**
     * Executes one command.
     *
     * @return only the ID, version and name of the affected object
     * @throws CommandException if the command is rejected; the caller rolls the transaction back
     */
    public CommandResult handle(Transaction transaction, Instant now, Command command) {
        CommandWidenings.requireAdministrator(
                transaction.state(), now, command, (scratch, whole) -> handleForDryRun(scratch, now, whole));
        return handleAdmitted(transaction, now, command);
    }

    private CommandResult handleAdmitted(Transaction transaction, Instant now, Command command) {
        ClusterState before = transaction.state();
        CommandResult result = execute(transaction, now, command, false);
        directChanges.record(transaction, now, before, command, result);
        // Docker's API has no warnings for most of these objects.
        LabelSpelling.warnings(ObjectLabels.setBy(before, command))
                .forEach(warning -> LOG.warn("control: {}", warning));
        return result;
    }

    /** Executes a command in the dry run of a deployment. */
    public CommandResult handleForDryRun(Transaction transaction, Instant now, Command command) {
        return execute(transaction, now, command, true);
    }

    private CommandResult execute(Transaction transaction, Instant now, Command command, boolean planned) {
        CommandAuthorizer.require(transaction.state(), command);
        ActivityLeases.admit(transaction, command.getActivityId());
        StackLock.admit(transaction, now, command);
        return dispatch(transaction, now, KeptImageVolumes.addTo(transaction.state(), command, planned));
    }

    /** Executes a command of a deployment, which its own lock does not stop . */
    public void handleForUpdate(Transaction transaction, Instant now, Command command) {
        CommandAuthorizer.require(transaction.state(), command);
        var _ = dispatch(transaction, now, KeptImageVolumes.addTo(transaction.state(), command, true));
    }

    private CommandResult dispatch(Transaction transaction, Instant now, Command command) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE ->
                ImageWatches.tracking(
                        transaction, command, () -> services.create(transaction, now, command.getCreateService()));
            case UPDATE_SERVICE ->
                ImageWatches.tracking(
                        transaction, command, () -> services.update(transaction, now, command.getUpdateService()));
            case REMOVE_SERVICE -> services.remove(transaction, command.getRemoveService());
            case CHANGE_SERVICE_STATE -> ServiceStateCommands.change(transaction, now, command.getChangeServiceState());
            case CHANGE_SERVICES ->
                ServiceGroupCommands.change(
                        transaction, now, command, single -> handleAdmitted(transaction, now, single));
            case RUN_JOB -> JobCommands.run(transaction, now, command.getRunJob());
            case UPDATE_NODE -> nodes.update(transaction, command.getUpdateNode());
            case REMOVE_NODE -> nodes.remove(transaction, now, command.getRemoveNode());
            case UPDATE_CLUSTER -> cluster.update(transaction, command.getUpdateCluster());
            case CREATE_NETWORK -> networks.create(transaction, command.getCreateNetwork());
            case REMOVE_NETWORK -> networks.remove(transaction, command.getRemoveNetwork());
            case CREATE_SECRET -> data.createSecret(transaction, command.getCreateSecret());
            case UPDATE_SECRET -> data.updateSecret(transaction, command.getUpdateSecret());
            case REMOVE_SECRET -> data.removeSecret(transaction, command.getRemoveSecret());
            case CREATE_CONFIG -> data.createConfig(transaction, command.getCreateConfig());
            case UPDATE_CONFIG -> data.updateConfig(transaction, command.getUpdateConfig());
            case REMOVE_CONFIG -> data.removeConfig(transaction, command.getRemoveConfig());
            case ATTACH_NETWORK -> networks.attach(transaction, now, command.getAttachNetwork());
            case DETACH_NETWORK -> networks.detach(transaction, command.getDetachNetwork());
            case REGISTER_NODE -> nodes.register(transaction, now, command.getRegisterNode());
            case REPORT_SESSIONS -> liveness.report(transaction, now, command.getReportSessions());
            case REPORT_TASK_STATUS -> reports.apply(transaction, now, command.getReportTaskStatus());
            case REQUEST_CERTIFICATE -> certificates.request(transaction, command.getRequestCertificate());
            case CHANGE_MANAGER ->
                throw new CommandException(
                        Code.FAILED_PRECONDITION, "raft membership changes cannot be applied as state commands");
            case COMPLETE_CERTIFICATE -> certificates.complete(transaction, command.getCompleteCertificate());
            case INIT_CLUSTER -> cluster.init(transaction, command.getInitCluster());
            case UPDATE_ACCESS -> access.update(transaction, now, command);
            case UPDATE_REGISTRY -> registry.update(transaction, command.getUpdateRegistry());
            case UPDATE_VOLUME -> {
                ProtectionCommands.followCommand(transaction, command.getUpdateVolume());
                yield volumes.update(transaction, now, command.getUpdateVolume(), command.getActivityId());
            }
            case UPDATE_BACKUPS -> backups.update(transaction, now, command.getUpdateBackups());
            case CHANGE_ACTIVITY -> leases.handle(transaction, now, command.getChangeActivity());
            case MOVE_VOLUME -> moves.handle(transaction, now, command.getMoveVolume());
            case REPORT_VOLUME -> VolumeOperations.report(transaction, now, command.getReportVolume());
            case CHANGE_ONE_OFF_TASK -> oneOffs.handle(transaction, now, command.getChangeOneOffTask());
            case ROTATE_DATA -> rotations.rotate(transaction, now, command.getRotateData());
            case UPDATE_BALANCE -> BalanceCommands.update(transaction, now, command.getUpdateBalance());
            case SET_OWNER_FILES -> OwnerFilesCommands.set(transaction, command.getSetOwnerFiles());
            case SHARE_STATE -> StateSharingCommands.share(transaction, command.getShareState());
            case SET_FLOATING_ADDRESS -> FloatingAddressCommands.set(transaction, command.getSetFloatingAddress());
            case UPDATE_PROXY -> ProxyCommands.update(transaction, command.getUpdateProxy());
            case UPDATE_PROXY_CERTIFICATES ->
                ProxyCertificateCommands.update(transaction, now, command.getUpdateProxyCertificates());
            case UPDATE_DASHBOARD_LOGINS ->
                DashboardLoginCommands.update(transaction, now, command.getUpdateDashboardLogins());
            case UPDATE_NOTIFICATIONS -> NotificationCommands.execute(transaction, now, command);
            case CHANGE_STACK_UPDATE -> stackUpdates.execute(transaction, now, command);
            case UPDATE_IMAGE_WATCHES -> ImageWatchCommands.execute(transaction, now, command, stackUpdates);
            case UPDATE_FOLLOWED_STACKS -> FollowedStackCommands.execute(transaction, now, command);
            case CHANGE_ACKNOWLEDGEMENTS -> AcknowledgementCommands.execute(transaction, now, command);
            case SET_PROJECT_LABELS -> ProjectResolver.store(transaction, command.getSetProjectLabels());
            case CHANGE_STACK_PROTECTION -> protections.execute(transaction, command);
            case KIND_NOT_SET ->
                throw new CommandException(
                        Code.UNIMPLEMENTED,
                        "the leader does not support this command; run the same Skep version on all managers");
        };
    }
}
