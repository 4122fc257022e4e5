/** {@code skep config}: the configs of services, and the configuration of skepd. */
@NullMarked
package io.skep.cli.config;

import org.jspecify.annotations.NullMarked;
