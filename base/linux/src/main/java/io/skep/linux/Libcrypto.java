package io.skep.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.SymbolLookup;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.Function;

/** Finds functions of the host's OpenSSL, which is optional. */
final class Libcrypto {
    private Libcrypto() {}

    /** Returns what a function makes of the library, or nothing if the library or one of its symbols is missing. */
    static <T> Optional<T> load(Function<SymbolLookup, T> symbols) {
        return load("libcrypto.so.3", symbols).or(() -> load("libcrypto.so.1.1", symbols));
    }

    @SuppressWarnings("restricted") // the launcher allows it
    private static <T> Optional<T> load(String name, Function<SymbolLookup, T> symbols) {
        try {
            return Optional.of(symbols.apply(SymbolLookup.libraryLookup(name, Arena.global())));
        } catch (IllegalArgumentException | NoSuchElementException e) {
            return Optional.empty();
        }
    }
}
