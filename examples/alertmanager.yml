# Sends alerts to a chat whose three members serve their pages on port 8080.
#
# `@hook new alerts` and `@hook new alerts-slack` each print a URL for every member: put them below. With
# --web-cert they begin with https. Whoever can read this file can post to the chat.
#
# Try it: prometheus-alertmanager --config.file examples/alertmanager.yml

route:
  receiver: folkmoot
  group_by: [alertname, instance]
  group_wait: 10s
  group_interval: 5m
  repeat_interval: 4h
  # Both receivers get every alert, so that you can compare them. One is enough.
  routes:
    - receiver: folkmoot-slack
      continue: true
    - receiver: folkmoot

# Each receiver lists all members, so that an alert arrives whichever of them dies. The chat drops the copies.
receivers:
  # Alertmanager's own format needs no template: the chat shows the labels, annotations and links.
  # `mention` names the people whom each alert calls. For another team, add a route with a receiver of its own.
  # Leave `max_alerts` at 0, because an alert whose resolution is cut from a post stays open.
  - name: folkmoot
    webhook_configs:
      - url: http://192.168.1.11:8080/hooks/TOKEN?mention=ben,ana
      - url: http://192.168.1.12:8080/hooks/TOKEN?mention=ben,ana
      - url: http://192.168.1.13:8080/hooks/TOKEN?mention=ben,ana

  # Slack's format lets you keep the templates that you have. They must be the same for each member.
  - name: folkmoot-slack
    slack_configs:
      - &slack
        api_url: http://192.168.1.11:8080/hooks/SLACK_TOKEN
        send_resolved: true
        # `<!channel>` calls everyone.
        text: |-
          {{ range .Alerts -}}
          {{ if eq .Status "resolved" }}Resolved: {{ else if eq .Labels.severity "critical" }}<!channel> {{ end -}}
          {{ .Annotations.summary }}
          {{ end }}
      - <<: *slack
        api_url: http://192.168.1.12:8080/hooks/SLACK_TOKEN
      - <<: *slack
        api_url: http://192.168.1.13:8080/hooks/SLACK_TOKEN
