package io.skep.control.command;

import io.skep.common.image.UpdatedImages;
import io.skep.control.deployment.image.ImageUpdatePlan;
import io.skep.control.deployment.image.ImageUpdatePolicy;
import io.skep.control.deployment.image.ImageWatches;
import io.skep.control.deployment.image.UpdateOutlook;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.deployment.update.StackUpdateCommands;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.ImageWatch;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.UpdateImageWatches;
import io.skep.wire.UpdateImageWatches.Install;
import io.skep.wire.UpdateImageWatches.RequestCheck;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Handles the commands of automatic image updates. */
final class ImageWatchCommands {
    private ImageWatchCommands() {}

    static CommandResult execute(Transaction transaction, Instant now, Command command, StackUpdateCommands updates) {
        UpdateImageWatches change = command.getUpdateImageWatches();
        ApiCaller caller = command.hasCaller() ? command.getCaller() : null;
        switch (change.getChangeCase()) {
            case DEFAULTS -> setDefaults(transaction, change.getDefaults().getValuesMap());
            case REQUEST_CHECK -> requestCheck(transaction, caller, change.getRequestCheck());
            case CHECKED ->
                change.getChecked()
                        .getWatchesList()
                        .forEach(result ->
                                edit(transaction, result.getId(), watch -> watch.setCheck(result.getCheck())));
            case INSTALL -> {
                return CommandResults.ofId(install(transaction, now, caller, change.getInstall(), updates));
            }
            case REJECTED ->
                change.getRejected()
                        .getServiceIdsList()
                        .forEach(id -> edit(
                                transaction,
                                id,
                                watch -> watch.setRejection(change.getRejected().getReason())
                                        .getCheckBuilder()
                                        .setRejected(true)));
            case PRUNE ->
                new ImageUpdatePlan(transaction.state(), now)
                        .obsolete()
                        .forEach(id -> transaction.remove(Kind.IMAGE_WATCH, id));
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResult.getDefaultInstance();
    }

    private static void setDefaults(Transaction transaction, Map<String, String> defaults) {
        ImageUpdatePolicy.checkDefaults(defaults);
        transaction.put(
                Kind.CLUSTER,
                Lookups.requireCluster(transaction.state()).toBuilder()
                        .clearImageUpdateDefaults()
                        .putAllImageUpdateDefaults(defaults)
                        .build());
    }

    private static void requestCheck(Transaction transaction, @Nullable ApiCaller caller, RequestCheck request) {
        List<String> ids = request.getServiceIdsList();
        ClusterState state = transaction.state();
        List<WatchedService> services = ids.isEmpty()
                ? WatchedService.all(state).stream()
                        .filter(each -> caller == null || each.denial(caller) == null)
                        .toList()
                : authorized(state, caller, ids);
        services.forEach(each -> edit(
                transaction,
                each.id(),
                watch -> watch.setRequests(watch.getRequests() + 1)
                        .setPaused(watch.getPaused() && !request.getResume())));
    }

    private static String install(
            Transaction transaction,
            Instant now,
            @Nullable ApiCaller caller,
            Install install,
            StackUpdateCommands updates) {
        List<WatchedService> services = authorized(transaction.state(), caller, install.getServiceIdsList());
        if (services.isEmpty()) {
            throw Lookups.invalidArgument();
        }
        boolean automatic = install.getAutomatic();
        String image = install.getImage();
        StartStackUpdate.Builder start = StartStackUpdate.newBuilder()
                .setOrigin(UpdatedImages.shortName(image))
                .setTimeout(ProtoTimes.toProto(Collections.max(
                        services.stream().map(each -> each.policy().timeout()).toList())))
                .setAnnounce(automatic)
                .setAutomatic(automatic);
        for (WatchedService each : services) {
            if (automatic) {
                requireAllowed(each.ownerDenial());
            }
            if (UpdateOutlook.usable(each, !automatic).stream()
                    .noneMatch(candidate -> candidate.getImage().equals(image))) {
                throw new CommandException(
                        Code.ALREADY_EXISTS,
                        "service " + each.name() + " has changed since its image was checked; try again");
            }
            start.addServices(each.specWith(image));
        }
        ImageWatch first = services.getFirst().watch();
        String id = updates.start(
                transaction,
                now,
                automatic && first.hasOwner() ? first.getOwner() : caller,
                services.getFirst().stack(),
                start.build());
        services.forEach(each -> transaction.put(Kind.IMAGE_WATCH, ImageWatches.withAttempt(each.watch(), image, id)));
        return id;
    }

    private static List<WatchedService> authorized(ClusterState state, @Nullable ApiCaller caller, List<String> ids) {
        List<WatchedService> services = ids.stream()
                .map(id -> WatchedService.require(state, Lookups.require(state, Kind.SERVICE, id)))
                .toList();
        if (caller != null) {
            services.forEach(each -> requireAllowed(each.denial(caller)));
        }
        return services;
    }

    private static void requireAllowed(@Nullable String denial) {
        if (denial != null) {
            throw new CommandException(Code.PERMISSION_DENIED, denial);
        }
    }

    private static void edit(Transaction transaction, String id, Consumer<ImageWatch.Builder> change) {
        ImageWatch watch = transaction.state().imageWatches().get(id);
        if (watch != null) {
            ImageWatch.Builder changed = watch.toBuilder();
            change.accept(changed);
            transaction.put(Kind.IMAGE_WATCH, changed.build());
        }
    }
}
