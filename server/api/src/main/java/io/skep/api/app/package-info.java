/** {@code /skep/apps}: what the other endpoints know about each app, in one list. */
@NullMarked
package io.skep.api.app;

import org.jspecify.annotations.NullMarked;
