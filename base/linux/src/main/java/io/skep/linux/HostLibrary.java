package io.skep.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.SymbolLookup;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.Function;

/** Finds functions in the host's optional shared libraries. */
final class HostLibrary {
    private HostLibrary() {}

    /** Like {@link #load}, for OpenSSL. */
    static <T> Optional<T> libcrypto(Function<SymbolLookup, T> symbols) {
        return load("libcrypto.so.3", symbols).or(() -> load("libcrypto.so.1.1", symbols));
    }

    /** Loads a library and resolves its symbols; empty if the library or a symbol is missing. */
    @SuppressWarnings("restricted") // the launcher enables native access
    static <T> Optional<T> load(String name, Function<SymbolLookup, T> symbols) {
        try {
            return Optional.of(symbols.apply(SymbolLookup.libraryLookup(name, Arena.global())));
        } catch (IllegalArgumentException | NoSuchElementException e) {
            return Optional.empty();
        }
    }
}
