package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.certs.TextDecoder;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.SafeDeployer;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Validates, builds and deploys one commit. The stack changes only after all files have been read and all images built.
 */
final class CommitDeployment {
    private static final int MESSAGES_MAX = 10;

    private final StackApi api;
    private final CommitRequest request;
    private final SecretRedactor redactor;
    private final Consumer<String> log;

    CommitDeployment(StackApi api, CommitRequest request, SecretRedactor redactor, Consumer<String> log) {
        this.api = api;
        this.request = request;
        this.redactor = redactor;
        this.log = log;
    }

    /** Returns whether the stack has changed. */
    boolean run() throws IOException, InterruptedException {
        SafeDeployer safe = new SafeDeployer(api, log);
        Diagnostics diagnostics = new Diagnostics();
        StackPlan plan;
        try {
            CommitProject project = load(diagnostics);
            // Converting first tells the redactor the secrets that a resumed update's failed task may have logged.
            StackModel stack = project.convert(StackPlanner.deployed(api, request.stack()), diagnostics);
            if (safe.resume(request.stack(), request.id(), waiting(false))) {
                return true;
            }
            plan = plan(project, stack, diagnostics);
        } finally {
            diagnostics.all().forEach(diagnostic -> log.accept(diagnostic.toString()));
        }
        requireNoDataLeft(plan);
        boolean changed = plan.changes().stream().anyMatch(change -> change.action() != StackChange.Action.UNCHANGED);
        if (request.safe()) {
            // A commit that leaves this stack alone must not fail because a service happens to be down.
            safe.deploy(plan, request.toString(), request.id(), waiting(!changed));
        } else {
            new StackDeployer(api, log).deploy(plan, waiting(false));
        }
        return changed;
    }

    /** Nobody reads this log before the stack changes. Another stack's data is only a guess, and stays that stack's. */
    private void requireNoDataLeft(StackPlan plan) throws DataLeftException {
        List<String> messages = plan.leftData().stream()
                .filter(left -> !left.ofOtherStack())
                .map(StackPlan.LeftData::message)
                .limit(MESSAGES_MAX)
                .toList();
        if (!messages.isEmpty() && !request.mayLeaveData()) {
            throw new DataLeftException(String.join("\n", messages));
        }
    }

    private StackDeployer.Waiting waiting(boolean detach) {
        return new StackDeployer.Waiting(detach, true, request.timeout(), InstantSource.system(), log);
    }

    private CommitProject load(Diagnostics diagnostics) throws IOException {
        byte[] envFile = Base64.getDecoder().decode(request.envFile());
        redactor.addVariables(TextDecoder.isUtf16(envFile) ? TextDecoder.decode(envFile) : new String(envFile, UTF_8));
        CheckoutFiles.normalizeModes(request.checkout());
        return CommitProject.load(
                request.stack(),
                request.checkout(),
                request.path(),
                request.composeFiles(),
                envFile,
                new SopsDecryptor(request.ageKeys(), redactor::add),
                diagnostics);
    }

    private StackPlan plan(CommitProject project, StackModel stack, Diagnostics diagnostics) throws IOException {
        Map<String, BuildInputs> builds = project.builds(stack, diagnostics);
        StoredLogins logins = new StoredLogins(request.logins(), redactor);
        DeployOptions options = new DeployOptions(
                true,
                DeployOptions.Resolve.ALWAYS,
                logins,
                new ShippingOptions(ShippingOptions.DEFAULT_BYTES_MAX, InstantSource.system(), log, true));
        if (builds.isEmpty()) {
            return new StackPlanner(api, stack, options, diagnostics).plan(Map.of());
        }
        // Validate before the slow builds. No registry is asked yet, because a name may be that of a built image.
        DeployOptions offline = new DeployOptions(true, DeployOptions.Resolve.NEVER, logins, options.shipping());
        var _ = new StackPlanner(api, stack, offline, diagnostics).planBeforeBuilds();
        CommitBuilds.Result built = new CommitBuilds(api, logins, log).build(stack, builds);
        return new StackPlanner(api, built.stack(), options, diagnostics).plan(built.images());
    }
}
