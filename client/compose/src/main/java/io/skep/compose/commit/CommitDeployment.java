package io.skep.compose.commit;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.text.TextDecoder;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.ExistingStacks;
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
import java.nio.file.Path;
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

    enum Result {
        DEPLOYED,
        /** The stack was already as the commit describes it. */
        UNCHANGED,
        /** The commit asks the same as the one before, so the stack was left alone. */
        REPEATED
    }

    private final StackApi api;
    private final CommitRequest request;
    private final SecretRedactor redactor;
    private final Consumer<String> log;
    private final Consumer<List<String>> digests;

    CommitDeployment(
            StackApi api,
            CommitRequest request,
            SecretRedactor redactor,
            Consumer<String> log,
            Consumer<List<String>> digests) {
        this.api = api;
        this.request = request;
        this.redactor = redactor;
        this.log = log;
        this.digests = digests;
    }

    Result run() throws IOException, InterruptedException {
        StackDeployer deployer = new StackDeployer(api, log);
        Diagnostics diagnostics = new Diagnostics();
        StoredLogins logins = new StoredLogins(request.logins(), redactor);
        MissingImages missingImages = new MissingImages(api, logins, redactor);
        StackModel stack;
        StackPlan plan;
        try {
            CommitProject project = load(request.checkout(), diagnostics);
            CommitComparison comparison = new CommitComparison(baseline(), project, digests);
            if (comparison.hasSameFiles()) {
                return repeated();
            }
            // Converting first tells the redactor the secrets that a resumed update's failed task may have logged.
            stack = project.convert(StackPlanner.deployed(api, request.stack()), diagnostics);
            if (deployer.resume(request.stack(), request.id(), waiting(false))) {
                return Result.DEPLOYED;
            }
            if (missingImages.explain(request.retryCause(), stack)) {
                throw new AbortedException(request.retryCause());
            }
            CommitBuilds.Result built = build(project, stack, logins, diagnostics);
            if (comparison.hasSameImages(built.images())) {
                return repeated();
            }
            StackFiles source =
                    project.project().source("").withOrigin(new StackFiles.Origin("", "", request.commit()));
            plan = new StackPlanner(
                            api,
                            built.stack().withSource(source),
                            options(DeployOptions.Resolve.ALWAYS, logins),
                            diagnostics)
                    .plan(built.images());
        } finally {
            diagnostics.all().forEach(diagnostic -> log.accept(diagnostic.toString()));
        }
        requireAcceptance(plan);
        boolean changed = plan.changes().stream().anyMatch(change -> change.action() != StackChange.Action.UNCHANGED);
        try {
            // A commit that leaves this stack alone must not fail because a service happens to be down.
            deployer.deploy(
                    plan.keepingStates(),
                    new StackDeployer.Submission(
                            request.safe() ? StackDeployer.Kind.SAFE : StackDeployer.Kind.PLAIN,
                            request.toString(),
                            request.id()),
                    waiting(request.safe() && !changed));
        } catch (DeployFailedException e) {
            // A plain deployment does not pull first.
            throw missingImages.explain(e.withCauses(), stack) ? new AbortedException(e.withCauses()) : e;
        }
        return changed ? Result.DEPLOYED : Result.UNCHANGED;
    }

    private List<String> baseline() {
        Path checkout = request.baselineCheckout();
        try {
            return checkout == null
                    ? request.baselineDigests()
                    : List.of(
                            CommitDigests.of(load(checkout, new Diagnostics())).withSources());
        } catch (IOException _) {
            // That commit was invalid.
            return List.of();
        }
    }

    private Result repeated() {
        log.accept("The commit changes none of the stack's files; to deploy it anyway, run: skep stack sync --force "
                + request.stack());
        return Result.REPEATED;
    }

    /** Nobody reads this log before the stack changes. Another stack's data is only a guess, and stays that stack's. */
    private void requireAcceptance(StackPlan plan) throws AwaitsOwnerException {
        List<StackPlan.LeftData> own = plan.leftData().stream()
                .filter(left -> !left.ofOtherStack())
                .limit(MESSAGES_MAX)
                .toList();
        if ((!own.isEmpty() || !plan.widenings().isEmpty()) && !request.accepted()) {
            throw new AwaitsOwnerException(own, plan.widenings());
        }
    }

    private StackDeployer.Waiting waiting(boolean detach) {
        return new StackDeployer.Waiting(detach, true, request.timeout(), InstantSource.system(), log);
    }

    private CommitProject load(Path checkout, Diagnostics diagnostics) throws IOException {
        byte[] envFile = Base64.getDecoder().decode(request.envFile());
        redactor.addVariables(TextDecoder.decode(CommitProject.ENV_FILE, envFile));
        CheckoutFiles.normalizeModes(checkout);
        return CommitProject.load(
                request.stack(),
                checkout,
                request.path(),
                request.composeFiles(),
                envFile,
                new SopsDecryptor(request.ageKeys(), redactor::add),
                new ExistingStacks(api::connect),
                diagnostics);
    }

    private CommitBuilds.Result build(
            CommitProject project, StackModel stack, StoredLogins logins, Diagnostics diagnostics) throws IOException {
        Map<String, BuildInputs> builds = project.builds(stack, diagnostics);
        if (builds.isEmpty()) {
            return new CommitBuilds.Result(stack, Map.of());
        }
        // Validate before the slow builds. No registry is asked yet, because a name may be that of a built image.
        var _ = new StackPlanner(api, stack, options(DeployOptions.Resolve.NEVER, logins), diagnostics)
                .planBeforeBuilds();
        return new CommitBuilds(api, logins, log).build(stack, builds);
    }

    private DeployOptions options(DeployOptions.Resolve resolve, StoredLogins logins) {
        return new DeployOptions(
                true,
                resolve,
                logins,
                new ShippingOptions(ShippingOptions.DEFAULT_BYTES_MAX, InstantSource.system(), log, true, null));
    }
}
