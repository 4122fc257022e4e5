/**
 * Endpoints for system information, events and diagnostics.
 *
 * <p>Start with {@link SystemEndpoints}, {@link EventEndpoints}, {@link WhyEndpoints} and
 * {@link SettingProgressEndpoints}.
 */
@NullMarked
package io.skep.api.system;

import org.jspecify.annotations.NullMarked;
