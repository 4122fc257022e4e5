package io.skep.cli.protect;

import com.google.protobuf.ByteString;
import io.skep.apitypes.backup.StateSharing;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.dashboard.report.CommandEvent;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The part of {@code skep app protect} that lets a worker take over from the only manager. */
final class StateSharingOptions {
    /** That of restic's key file. It takes 32 MiB, which the client has on a small board too. */
    private static final int WORK_FACTOR = 15;

    private static final int PASSWORD_BYTES = 16;

    @Option(
            names = "--share-state",
            description = "Give the app's nodes an encrypted copy of the cluster state with a new password"
                    + " (default: only a standby that needs one for skep recover, and has none)")
    private boolean share;

    @Option(names = "--no-share-state", description = "Delete those copies on all workers")
    private boolean unshare;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description = "Read the password of that copy from this file (default: $" + SecretInput.PASSPHRASE_VARIABLE
                    + ", a prompt, or else a new one, which is printed)")
    private @Nullable Path passwordFile;

    private String password = "";
    private boolean generated;

    /** Decides whether the plans need the state on a worker, and says so. */
    void plan(CommandContext terminal, ApiClient api, List<ProtectionDetails> plans) throws IOException {
        if (share && unshare) {
            throw new IOException("--share-state and --no-share-state exclude each other");
        }
        Set<String> standbys = plans.stream()
                .filter(plan -> plan.enabled() && plan.needsQuorumNode() && !unshare)
                .flatMap(plan -> plan.data().stream())
                .map(ProtectionDetails.Data::standby)
                .collect(Collectors.toSet());
        if (standbys.isEmpty()) {
            return;
        }
        StateSharing sharing = api.call(TakeoverRoutes.SHARING.at());
        for (JsonView node : api.list("/nodes")) {
            String name = node.text("Description", "Hostname");
            if (node.text("Spec", "Role").equals("worker")
                    && !sharing.nodeIds().contains(node.text("ID"))
                    && standbys.contains(name)) {
                share = true;
                terminal.out()
                        .println(
                                JsonFields.printable(
                                        "To take over, " + name
                                                + " gets the cluster state with all secrets, encrypted with a password, and the notification channels."));
            }
        }
    }

    /** Gets the password, before anything has changed. */
    void prepare(CommandContext terminal) throws IOException {
        if (!share) {
            return;
        }
        String given = SecretInput.passphrase(passwordFile, terminal);
        generated = given == null && (terminal.browserUser() != null || !CommandContext.hasTerminal());
        if (generated) {
            byte[] random = new byte[PASSWORD_BYTES];
            new SecureRandom().nextBytes(random);
            given = HexFormat.of().formatHex(random);
        }
        try {
            password = (given == null ? SecretInput.newPassword(terminal, "Password for a takeover") : given).strip();
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
        if (password.isEmpty()) {
            throw new IOException("the password for a takeover is empty");
        }
    }

    /** The apps' own nodes get the key too, because the roles may change. */
    void apply(CommandContext terminal, ApiClient api, Collection<ProtectionDetails> protections) throws IOException {
        if (unshare) {
            var _ = api.call(TakeoverRoutes.STOP_SHARING.at());
            terminal.out().println("No worker keeps the cluster state.");
        }
        if (!share || protections.isEmpty()) {
            return;
        }
        List<String> nodes = protections.stream()
                .flatMap(protection -> protection.data().stream())
                .filter(item -> !item.standby().isEmpty())
                .flatMap(item -> Stream.of(item.node(), item.standby()))
                .distinct()
                .sorted()
                .toList();
        if (nodes.isEmpty()) {
            throw new IOException(
                    "there is no standby to share the cluster state with; repeat this command when there is one");
        }
        AgePrivateKey key = AgePrivateKey.generate();
        byte[] locked = AgeFile.encrypt(
                key.fileText().getBytes(StandardCharsets.US_ASCII), List.of(new AgePassphrase(password, WORK_FACTOR)));
        var _ = api.call(TakeoverRoutes.SHARE
                .at()
                .withBody(new StateSharing.Request(nodes, key.publicKey().text(), ByteString.copyFrom(locked))));
        String result = JsonFields.printable("\"skep recover\" can take over on " + String.join(" or ", nodes)
                + (generated ? ". Its password is " + password + ", and is shown only now" : "")
                + ". Keep the password outside the cluster.");
        if (generated) {
            terminal.report(new CommandEvent.Warning(result));
        }
        terminal.out().println(result);
    }
}
