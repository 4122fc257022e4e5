package io.skep.control.command;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.service.rotation.DataKind;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.VersionRules;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.RemoveConfigRequest;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.UpdateConfigRequest;
import io.skep.wire.UpdateSecretRequest;

/** Handles the commands that create, relabel and remove secrets and configs. */
final class SecretConfigCommands {
    private final IdSource ids;

    SecretConfigCommands(IdSource ids) {
        this.ids = ids;
    }

    CommandResult createSecret(Transaction transaction, CreateSecretRequest request) {
        if (!request.hasSpec()) {
            throw Lookups.invalidArgument();
        }
        SecretSpec spec = request.getSpec();
        NameValidation.requireDataName(spec.getAnnotations());
        if (spec.hasDriver()) {
            if (spec.getDriver().getName().isEmpty()) {
                throw invalid("secret driver must have a name");
            }
            throw new CommandException(
                    Code.UNIMPLEMENTED,
                    "plugin \"" + spec.getDriver().getName()
                            + "\" not found: secret drivers are not supported; provide the secret data instead");
        }
        DataKind.SECRET.requireSize(spec.getData());
        VersionRules.checkLabel(spec.getAnnotations());
        String name = spec.getAnnotations().getName();
        if (transaction.state().secrets().byName(name) != null) {
            throw alreadyExists("secret", name);
        }
        return CommandResults.of(transaction.put(
                Kind.SECRET,
                Secret.newBuilder().setId(ids.nextId()).setSpec(spec).build()));
    }

    CommandResult updateSecret(Transaction transaction, UpdateSecretRequest request) {
        if (!request.hasSpec() || !request.hasSecretVersion()) {
            throw Lookups.invalidArgument();
        }
        Secret secret = Lookups.require(transaction.state(), Kind.SECRET, request.getSecretId());
        SecretSpec old = secret.getSpec();
        SecretSpec wanted = request.getSpec();
        // Clients never receive the data, so they cannot send it back.
        boolean sameData = wanted.getData().isEmpty() || wanted.getData().equals(old.getData());
        boolean sameRest =
                wanted.getAnnotations().getName().equals(old.getAnnotations().getName())
                        && wanted.getTemplating().equals(old.getTemplating())
                        && wanted.getDriver().equals(old.getDriver());
        if (!sameData || !sameRest) {
            throw invalid("only updates to Labels are allowed"
                    + (sameData ? "" : VersionRules.updateHint(DataVersion.of(secret))));
        }
        VersionRules.checkLabel(wanted.getAnnotations());
        Lookups.requireVersion(Kind.SECRET, secret, true, request.getSecretVersion());
        Secret.Builder updated = secret.toBuilder();
        updated.getSpecBuilder()
                .getAnnotationsBuilder()
                .clearLabels()
                .putAllLabels(wanted.getAnnotations().getLabelsMap());
        Secret stored = transaction.put(Kind.SECRET, updated.build());
        VersionRules.shareLabels(transaction, DataVersion.of(stored));
        return CommandResults.of(stored);
    }

    CommandResult removeSecret(Transaction transaction, RemoveSecretRequest request) {
        String id = request.getSecretId();
        VersionRules.remove(transaction, DataVersion.of(Lookups.require(transaction.state(), Kind.SECRET, id)));
        return CommandResults.ofId(id);
    }

    CommandResult createConfig(Transaction transaction, CreateConfigRequest request) {
        if (!request.hasSpec()) {
            throw Lookups.invalidArgument();
        }
        ConfigSpec spec = request.getSpec();
        NameValidation.requireDataName(spec.getAnnotations());
        DataKind.CONFIG.requireSize(spec.getData());
        VersionRules.checkLabel(spec.getAnnotations());
        String name = spec.getAnnotations().getName();
        if (transaction.state().configs().byName(name) != null) {
            throw alreadyExists("config", name);
        }
        return CommandResults.of(transaction.put(
                Kind.CONFIG,
                Config.newBuilder().setId(ids.nextId()).setSpec(spec).build()));
    }

    CommandResult updateConfig(Transaction transaction, UpdateConfigRequest request) {
        if (!request.hasSpec() || !request.hasConfigVersion()) {
            throw Lookups.invalidArgument();
        }
        Config config = Lookups.require(transaction.state(), Kind.CONFIG, request.getConfigId());
        ConfigSpec old = config.getSpec();
        ConfigSpec wanted = request.getSpec();
        boolean sameData = wanted.getData().isEmpty() || wanted.getData().equals(old.getData());
        boolean sameRest =
                wanted.getAnnotations().getName().equals(old.getAnnotations().getName())
                        && wanted.getTemplating().equals(old.getTemplating());
        if (!sameData || !sameRest) {
            throw invalid("only updates to Labels are allowed"
                    + (sameData ? "" : VersionRules.updateHint(DataVersion.of(config))));
        }
        VersionRules.checkLabel(wanted.getAnnotations());
        Lookups.requireVersion(Kind.CONFIG, config, true, request.getConfigVersion());
        Config.Builder updated = config.toBuilder();
        updated.getSpecBuilder()
                .getAnnotationsBuilder()
                .clearLabels()
                .putAllLabels(wanted.getAnnotations().getLabelsMap());
        Config stored = transaction.put(Kind.CONFIG, updated.build());
        VersionRules.shareLabels(transaction, DataVersion.of(stored));
        return CommandResults.of(stored);
    }

    CommandResult removeConfig(Transaction transaction, RemoveConfigRequest request) {
        String id = request.getConfigId();
        VersionRules.remove(transaction, DataVersion.of(Lookups.require(transaction.state(), Kind.CONFIG, id)));
        return CommandResults.ofId(id);
    }

    private static CommandException alreadyExists(String kind, String name) {
        return new CommandException(Code.ALREADY_EXISTS, kind + " " + name + " already exists");
    }

    private static CommandException invalid(String text) {
        return new CommandException(Code.INVALID_ARGUMENT, text);
    }
}
