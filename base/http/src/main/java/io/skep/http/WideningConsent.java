package io.skep.http;

import java.io.IOException;
import java.util.List;

/** Tells the user that a change widens access, before it is made. */
@FunctionalInterface
public interface WideningConsent {
    /** Returns whether the change may be made. */
    boolean accepts(List<String> warnings) throws IOException;
}
