# shellcheck shell=bash
# Second invitations without --role, for an administrator, an operator of one stack and a guest.
# own cluster: it starts the dashboard
skep proxy up --lan-domain home
skep dashboard up skep.home
skep user invite anna --role admin
skep user invite ben --role operator --stack shop
skep user invite carla --app photos
for user in anna ben carla dora; do exit_code "invite $user" skep user invite "$user"; done
skep dashboard ls --format json >logins
roles() { tr '{' '\n' <logins | grep "\"User\":\"$1\"" | grep -o '"Role":"[a-z]*"' | cut -d'"' -f4 | sort -u; }
for user in anna ben carla; do result "roles of $user" roles "$user"; done
