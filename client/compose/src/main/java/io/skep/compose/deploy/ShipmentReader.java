package io.skep.compose.deploy;

import io.skep.common.text.ByteSizes;
import io.skep.compose.ship.GitFiles;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.spec.Shipment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** Reads the local files of a shipment. */
record ShipmentReader(Shipment shipment, ShippingOptions options, ProjectDigestCache cache) {
    private static final int NAMES_SHOWN_MAX = 5;

    /** The project's files cannot be shipped. Other exceptions are failures of the API. */
    static final class UnreadableException extends IOException {
        UnreadableException(String message, IOException cause) {
            super(message, cause);
        }

        boolean isTooLarge() {
            return getCause() instanceof LocalTree.TooLargeException;
        }
    }

    static ShipmentReader open(Shipment shipment, ShippingOptions options) {
        Path caches = options.digestCaches();
        String name = shipment.kind() + " " + shipment.location();
        return new ShipmentReader(
                shipment,
                options,
                caches == null
                        ? ProjectDigestCache.NONE
                        : ProjectDigestCache.open(caches, name, options.clock().instant()));
    }

    Path location() {
        return Path.of(shipment.location());
    }

    /** Reads the included paths, and adds the shipment's mount points. */
    LocalTree read(Predicate<String> included) throws UnreadableException {
        return read(included, shipment.mountPoints());
    }

    LocalTree readWithoutMountPoints(Predicate<String> included) throws UnreadableException {
        return read(path -> !shipment.mountPoints().contains(path) && included.test(path), Set.of());
    }

    private LocalTree read(Predicate<String> included, Set<String> mountPoints) throws UnreadableException {
        try {
            return LocalTree.read(
                    location(),
                    included,
                    mountPoints,
                    options.bytesMax(),
                    new ByteProgress(
                            options.clock(),
                            done -> options.progress().accept("Reading " + shipment.path() + ": " + done)),
                    cache);
        } catch (LocalTree.TooLargeException e) {
            throw new UnreadableException(
                    "it exceeds the limit of " + ByteSizes.format(options.bytesMax())
                            + ", and every manager would store it; to allow more, add --max-ship-size SIZE",
                    e);
        } catch (IOException e) {
            throw new UnreadableException(String.valueOf(e.getMessage()), e);
        }
    }

    Set<String> tracked() throws UnreadableException {
        try {
            return options.allTracked() ? GitFiles.all(location()) : GitFiles.tracked(location());
        } catch (IOException e) {
            throw new UnreadableException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Returns whether the files come from git, so that they may lack those which it does not track. */
    boolean isCheckout() {
        return options.allTracked() || GitFiles.isCheckout(location());
    }

    /** Lists the first few paths of the tree for a message. */
    String listNames(List<String> paths) {
        return paths.stream().limit(NAMES_SHOWN_MAX).map(names()).collect(Collectors.joining(", "))
                + (paths.size() > NAMES_SHOWN_MAX ? " and " + (paths.size() - NAMES_SHOWN_MAX) + " more" : "");
    }

    /** Returns a function from a path in the tree to its path in the project. */
    UnaryOperator<String> names() {
        boolean file = Files.isRegularFile(location());
        return path -> file || path.isEmpty() ? shipment.path() : shipment.path() + "/" + path;
    }
}
