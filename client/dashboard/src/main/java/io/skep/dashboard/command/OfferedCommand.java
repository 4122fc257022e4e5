package io.skep.dashboard.command;

import java.util.List;
import java.util.Locale;

/**
 * The subcommands and options that a browser may use. The hosted dashboard runs on a manager, so list only those that
 * need nothing but the API: no file, program, standard input or other daemon.
 */
public enum OfferedCommand {
    START(Scope.SERVICE, Preview.PLAN, 0, "-p="),
    STOP(Scope.SERVICE, Preview.PLAN, 0, "-p="),
    RESTART(Scope.SERVICE, Preview.PLAN, 0, "-p="),
    SERVICE_UPDATE(
            Scope.SERVICE,
            Preview.PLAN,
            1,
            "--image= --force --detach --deploy --publish-rm= --label-add= --label-rm= --constraint-add= --constraint-rm="
                    + " --replicas-max-per-node= --limit-memory= --reserve-memory= --reserve-cpu="
                    + " --generic-resource-rm= --restart-condition= --health-start-period= --update-delay="),
    SERVICE_ROLLBACK(Scope.SERVICE, Preview.PLAN, 1, ""),
    SERVICE_SCALE(Scope.SERVICE, Preview.PLAN, 1, ""),
    APP_START(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    APP_STOP(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    APP_RESTART(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    APP_POLICY(Scope.CLUSTER, Preview.REQUEST, 2, ""),
    APP_NAME(Scope.CLUSTER, Preview.REQUEST, 2, "--reset"),
    APP_PROTECT(Scope.CLUSTER, Preview.PLAN, 1, "--method= --every= --accept-loss= --standby= --off"),
    APP_FAILOVER(Scope.CLUSTER, Preview.PLAN, 1, "--node-is-off"),
    APP_FAILBACK(Scope.CLUSTER, Preview.PLAN, 1, ""),
    APP_MOVE(Scope.CLUSTER, Preview.PLAN, 1, "--to="),
    APP_RESTORE(Scope.CLUSTER, Preview.PLAN, 1, "--at= --to= --from="),
    APP_ROLLBACK(Scope.CLUSTER, Preview.PLAN, 1, "--to= --allow"),
    APP_FORGET(Scope.CLUSTER, Preview.PLAN, 1, ""),
    UPDATE_RUN(Scope.SERVICE, Preview.PLAN, 1, "--retry"),
    UPDATE_LS(Scope.CLUSTER, Preview.REQUEST, 0, "--check"),
    JOB_RUN(Scope.SERVICE, Preview.REQUEST, 1, "--replace"),
    STACK_ROLLBACK(Scope.STACK, Preview.PLAN, 1, "--to= --data --abandon"),
    STACK_RM(Scope.STACK, Preview.PLAN, 1, "--volumes"),
    STACK_SYNC(Scope.STACK, Preview.REQUEST, 1, "--force"),
    BACKUP_RUN(Scope.CLUSTER, Preview.PLAN, 0, "--name="),
    BACKUP_CHECK(Scope.CLUSTER, Preview.REQUEST, 0, "--name="),
    BACKUP_DRILL(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    BACKUP_CANCEL(Scope.CLUSTER, Preview.REQUEST, 0, ""),
    BACKUP_ACCEPT(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    BACKUP_INCLUDE(Scope.CLUSTER, Preview.REQUEST, 1, "--node="),
    BACKUP_EXCLUDE(Scope.CLUSTER, Preview.REQUEST, 1, "--node="),
    VOLUME_RESTORE(Scope.CLUSTER, Preview.PLAN, 1, "--at= --to="),
    VOLUME_MOVE(Scope.CLUSTER, Preview.REQUEST, 1, "--to= --cancel"),
    VOLUME_ADOPT(Scope.CLUSTER, Preview.REQUEST, 1, "--node="),
    VOLUME_RELEASE(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    VOLUME_RENAME(Scope.CLUSTER, Preview.REQUEST, 2, ""),
    VOLUME_REPAIR(Scope.CLUSTER, Preview.REQUEST, 1, "--from="),
    VOLUME_REPLICATE(
            Scope.CLUSTER,
            Preview.REQUEST,
            1,
            "--method= --standby= --every= --accept-loss= --now --accept-empty --forget-kept --undo"),
    VOLUME_RM(Scope.CLUSTER, Preview.REQUEST, 1, "--node= --force"),
    VOLUME_POLICY(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    NODE_RESUME(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    NODE_LABEL(Scope.CLUSTER, Preview.REQUEST, 2, ""),
    NODE_DEMOTE(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    NODE_RM(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    NODE_REBALANCE(Scope.CLUSTER, Preview.PLAN, 0, "--cancel"),
    SWARM_CA(Scope.CLUSTER, Preview.REQUEST, 0, "--rotate"),
    NOTIFY_TEST(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    PROXY_RETRY(Scope.CLUSTER, Preview.REQUEST, 1, ""),
    PROXY_UP(Scope.CLUSTER, Preview.REQUEST, 0, "--accept= --lan-domain=");

    /** What the user needs a role for. This only disables buttons; the daemon authorizes each request. */
    enum Scope {
        SERVICE,
        STACK,
        CLUSTER
    }

    enum Preview {
        /** The plan of {@code --dry-run}, whose terms must still be the same when the user confirms it. */
        PLAN,
        /** It has no dry run, so the page describes the request. */
        REQUEST
    }

    final Scope scope;
    final Preview preview;

    /** Without its operand, a command may take the project of the working directory. */
    final int operandsMin;

    private final String options;

    OfferedCommand(Scope scope, Preview preview, int operandsMin, String options) {
        this.scope = scope;
        this.preview = preview;
        this.operandsMin = operandsMin;
        this.options = options;
    }

    public List<String> words() {
        return List.of(name().toLowerCase(Locale.ROOT).split("_", -1));
    }

    /** Returns the options. Those that take a value end with {@code =}. */
    public List<String> options() {
        return options.isEmpty() ? List.of() : List.of(options.split(" ", -1));
    }

    public boolean hasDryRun() {
        return preview != Preview.REQUEST;
    }
}
