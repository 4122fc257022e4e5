services:
  web:
    depends_on: [db]
